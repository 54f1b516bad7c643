#!/usr/bin/env bash
# Tests the files in deploy/monitoring. A Prometheus watches three members. Each query of the dashboard must find data,
# and alerts must fire when members are killed. It takes about half a minute.
#
#   test/e2e/monitoring/run.sh      builds the server of this tree; CAIRN_BIN=... takes another binary
cd "$(dirname "$0")" || exit 1
. ../packages.sh
for tool in curl jq prometheus; do
	command -v $tool >/dev/null || need $tool || {
		echo "FAIL: the test needs $tool" >&2
		exit 1
	}
done
. ../../process/cluster.sh
files=$module/deploy/monitoring

step "the files are valid"
promtool check config --lint-fatal "$files/prometheus.yaml" >"$dir/lint" 2>&1 || fail "$(cat "$dir/lint")"

members 3
step "Prometheus with the configuration of deploy/monitoring, but faster"
free_port
prometheus=http://127.0.0.1:$port
mkdir "$dir/config"
sed -E 's/(for|_interval): .*/\1: 1s/' "$files/alerts.yaml" >"$dir/config/alerts.yaml"
sed -E -e 's/(for|_interval): .*/\1: 1s/' -e "s|targets: .*|targets: [$(echo "${client[@]}" | sed 's|http://||g; s/ /, /g')]|" \
	"$files/prometheus.yaml" >"$dir/config/prometheus.yaml"
command prometheus --config.file "$dir/config/prometheus.yaml" --storage.tsdb.path "$dir/tsdb" \
	--web.listen-address "${prometheus#http://}" >"$dir/prometheus.log" 2>&1 &
process[prometheus]=$!

# query EXPRESSION: prints the number of series with a value.
query() {
	curl -s -m 5 --data-urlencode "query=$1" "$prometheus/api/v1/query" |
		jq -e 'if .status == "success" then [.data.result[] | select(.value[1] != "NaN")] | length else error(.error) end'
}
finds() { [ "$(query "$1" 2>"$dir/error" || echo 0)" -gt 0 ]; }
up() { [ "$(query 'up == 1' 2>/dev/null)" = 3 ]; }
eventually up || fail "Prometheus does not reach the members: $(tail -n 5 "$dir/prometheus.log")"

# Some series exist only after something has happened. The load ends with the script.
(
	while sleep 0.2; do
		for m in m1 m2 m3; do
			curl -s -o /dev/null -m 2 "${client[$m]}/readyz"
			"$binary" ctl --endpoints "${client[$m]}" put greeting hello
			"$binary" ctl --endpoints "${client[$m]}" get greeting --rev 1000000
		done
	done
) >/dev/null 2>&1 &

step "each query of the dashboard finds data"
queries=0
while read -r q; do
	q=${q//'$job'/.*etcd.*} q=${q//'$instance'/.*} q=${q//'$__rate_interval'/10s}
	eventually finds "$q" || fail "no data: $q $(cat "$dir/error")"
	queries=$((queries + 1))
done < <(jq -r '.panels[].targets[].expr' "$files/dashboard.json")
[ "$queries" -gt 20 ] || fail "the dashboard has only $queries queries"

step "each alert finds the data that it compares"
alerts=0
while read -r q; do
	eventually finds "$(sed -E 's/ [<>=]+ [0-9.]+$//' <<<"$q")" || fail "no data: $q $(cat "$dir/error")"
	alerts=$((alerts + 1))
done < <(sed -n 's/^ *expr: //p' "$files/alerts.yaml")
[ "$alerts" -gt 5 ] || fail "there are only $alerts alerts"

# firing: prints the names of the alerts that fire.
firing() { curl -s -m 5 "$prometheus/api/v1/alerts" | jq -r '[.data.alerts[] | select(.state == "firing") | .labels.alertname] | unique | join(" ")'; }
fires() { [[ " $(firing) " == *" $1 "* ]]; }
for alert in CairnMemberDown CairnNoLeader CairnDataCorrupt CairnDatabaseNearlyFull; do
	fires $alert && fail "$alert fires, but the cluster is healthy"
done

step "a member is killed"
kill9 m3
eventually fires CairnMemberDown || fail "no alert. These fire: $(firing)"
fires CairnNoLeader && fail "two of three members have no leader"

step "the majority is lost"
kill9 m2
eventually fires CairnNoLeader || fail "no alert. These fire: $(firing)"
echo "$script: 1 passed, 0 failed"
