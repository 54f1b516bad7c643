#!/usr/bin/env bash
# Tests the files in deploy/monitoring, as root. A Prometheus scrapes /metrics of three members. Each query of the
# dashboard finds data, and the alerts of cairn and of etcd are quiet. Then causes.sh makes each alert of cairn fire.
#
#   test/e2e/monitoring/run.sh             builds the server of this tree; CAIRN_BIN=... takes another binary
#   test/e2e/monitoring/run.sh ALERT...    only makes these alerts fire
[ -n "${OWN_MOUNTS:-}" ] || OWN_MOUNTS=1 exec unshare --mount "$0" "$@"
cd "$(dirname "$0")" || exit 1
. ../packages.sh
for tool in curl jq jsonnet openssl prometheus python3 strace; do
	command -v $tool >/dev/null || need $tool || {
		echo "FAIL: the test needs $tool" >&2
		exit 1
	}
done
. ../../process/cluster.sh
. ./causes.sh
. ./programs.sh
files=$module/deploy/monitoring

step "the files are valid, and each alert has a cause and a row in the guide"
promtool check config --lint-fatal "$files/prometheus.yaml" >"$dir/lint" 2>&1 || fail "$(cat "$dir/lint")"
mapfile -t alerts < <(sed -n 's/^\(Cairn[A-Za-z]*\)() .*/\1/p' causes.sh)
same "$(printf '%s\n' "${alerts[@]}" | sort)" "$(sed -n 's/.*- alert: //p' "$files/alerts.yaml" | sort)" "causes.sh has"
for alert in "${alerts[@]}"; do
	grep -q "^| $alert " "$module/docs/guide/monitoring.md" || fail "the guide lacks $alert"
done

step "the rules for programs wait, and hold their alerts, in virtual time"
promtool test rules waits.yaml >"$dir/lint" 2>&1 || fail "$(cat "$dir/lint")"

# Each member has a disk of its own. m3 has a second one for its log, and a certificate.
disks=("$dir"/{m1,m2,m3,log})
trap 'umount -l "${disks[@]}"; finish' EXIT
for disk in "${disks[@]}"; do
	mkdir "$disk"
	mount -t tmpfs -o size=1g,mode=700 disk "$disk" || fail "cannot mount $disk"
done
certificate "-1 hour" "+1 day"
for m in m1 m2 m3; do
	address $m
	cluster+="${cluster:+,}$m=${peer[$m]}"
	flags[$m]="--metrics extensive --metrics-prefixes 20"
done
flags[m3]+=" --wal-dir $dir/log/wal --peer-cert-file $dir/own.pem --peer-key-file $dir/own-key.pem"
start m1 m2 m3

# ctl MEMBER ARGUMENT...: runs a command on one member.
ctl() { "$binary" ctl --endpoints "${client[$1]}" "${@:2}"; }
# writable waits until all members take writes. It asks no health route: those set metrics.
writable() {
	local m
	for m in m1 m2 m3; do eventually ctl $m put greeting hello >"$dir/put" 2>&1 || fail "$m: $(cat "$dir/put")"; done
}
# restart MEMBER [FLAG...]: the flags last until the next restart.
restart() {
	local usual=${flags[$1]}
	stop "$1"
	flags[$1]+=" ${*:2}"
	start "$1"
	flags[$1]=$usual
}
writable

step "Prometheus with the configuration of deploy/monitoring, but faster"
free_port
prometheus=http://127.0.0.1:$port
mkdir "$dir/config"
# A moment in which this machine is slow leaves the shorter window soon.
faster='s/(for|_interval): .*/\1: 1s/; /histogram_quantile/s/\[5m\]/[15s]/'
sed -E "$faster" "$files/alerts.yaml" >"$dir/config/alerts.yaml"
sed -E -e "$faster" -e "s|targets: .*|targets: [$(echo "${client[@]}" | sed 's|http://||g; s/ /, /g')]|" \
	"$files/prometheus.yaml" >"$dir/config/prometheus.yaml"
prometheus --config.file "$dir/config/prometheus.yaml" --storage.tsdb.path "$dir/tsdb" \
	--web.listen-address "${prometheus#http://}" >"$dir/prometheus.log" 2>&1 &
process[prometheus]=$!

# query EXPRESSION: prints the number of series with a value.
query() {
	curl -s -m 5 --data-urlencode "query=$1" "$prometheus/api/v1/query" | tee "$dir/answer" |
		jq -e 'if .status == "success" then [.data.result[] | select(.value[1] != "NaN")] | length else error(.error) end'
}
finds() { [[ $(query "$1" 2>/dev/null) -gt 0 ]]; }
finds_nothing() { [ "$(query "$1")" = 0 ]; }
eventually finds 'count(up == 1) == 3' || fail "Prometheus does not reach the members: $(tail -n 5 "$dir/prometheus.log")"

# fires [LABELS] waits until $alert fires, and quiet until it does not.
fires() { eventually finds "ALERTS{alertname='$alert',alertstate='firing',${1:-}}" || fail "it does not fire"; }
quiet() { eventually finds_nothing "ALERTS{alertname='$alert'}" || fail "it fires: $(cat "$dir/answer")"; }

healthy() {
	# Ordinary clients: some calls fail, and streams end when their client goes away.
	lease=$(ctl m1 lease grant 3600 | cut -d' ' -f2)
	(
		while :; do
			for m in m1 m2 m3; do
				ctl $m put greeting hello
				ctl $m get greeting --rev 1000000
				ctl $m lock job true
				for signal in INT KILL; do
					timeout -s $signal 0.3 "$binary" ctl --endpoints "${client[$m]}" watch greeting
					timeout -s $signal 0.3 "$binary" ctl --endpoints "${client[$m]}" lease keep-alive "$lease"
				done
			done
		done
	) >/dev/null 2>&1 &
	process[load]=$!

	step "each query of the dashboard finds data"
	mapfile -t queries < <(jq -r '.panels[].targets[].expr' "$files/dashboard.json")
	[ "${#queries[@]}" -gt 20 ] || fail "the dashboard has only ${#queries[@]} queries"
	for q in "${queries[@]}"; do
		q=${q//\$job/.*etcd.*} q=${q//\$instance/.*} q=${q//\$__rate_interval/10s}
		eventually finds "$q" || fail "no data: $q $(cat "$dir/answer")"
	done

	step "the alerts of etcd are quiet"
	for method in Watch LeaseKeepAlive; do
		eventually finds "sum(grpc_server_handled_total{grpc_method='$method'}) > 6" || fail "no $method has ended"
	done
	# The rare and long flushes would make etcdHighCommitDurations fire.
	finds 'etcd_disk_backend_commit_duration_seconds_count > cairn_database_flush_duration_seconds_count + 3' ||
		fail "commits are not counted for each batch"
	version=v$("$binary" --version | sed -n 's/^etcd Version: //p') # the etcd that cairn reports
	mixin=$(go mod download -C "$dir" -json "go.etcd.io/etcd/v3@$version" | jq -r .Dir)/contrib/mixin
	mapfile -t queries < <(jsonnet -J "$mixin" -e '((import "config.libsonnet") + (import "alerts/alerts.libsonnet")).prometheusAlerts' |
		jq -r '.groups[].rules[].expr | gsub("\n"; " ")' | sed -E "$faster")
	[ "${#queries[@]}" -gt 10 ] || fail "etcd has only ${#queries[@]} alerts"
	for q in "${queries[@]}"; do
		eventually finds_nothing "$q" || fail "it fires: $q $(cat "$dir/answer")"
	done

	step "the alerts of cairn are quiet"
	for alert in "${alerts[@]}"; do quiet; done
	kill9 load
}

if [ $# = 0 ]; then
	healthy
	set -- "${alerts[@]}"
fi
for alert; do
	step "$alert (at $SECONDS s)"
	quiet
	"$alert"
	writable
done
echo "$script: $# passed, 0 failed"
