# shellcheck shell=bash disable=SC2154
# For run.sh: one function for each alert, with its name. The function causes the problem in the running cluster, calls
# "fires", and removes the cause. The functions run in the order of this file.

# This one is first, because later ones change the leader, too.
CairnLeaderChangesOften() {
	for _ in 1 2 3; do
		for m in m1 m2; do
			eventually ctl $m --endpoints "${client[m1]},${client[m2]},${client[m3]}" move-leader "$(member_id $m)" >/dev/null 2>&1 ||
				fail "$m does not become the leader"
		done
	done
	fires
}
member_id() { ctl m1 member list | awk -F', ' -v name="$1" '$3 == name { print $1 }'; }

# m3 runs only now and then, so its answers come late.
CairnSlowNetwork() {
	while kill -STOP "${process[m3]}" && sleep 0.7 && kill -CONT "${process[m3]}"; do sleep 0.05; done &
	process[pauses]=$!
	fires "To='$(member_id m3)'"
	kill9 pauses
	kill -CONT "${process[m3]}"
}

CairnSlowDisk() {
	strace -fqq -o /dev/null -e trace=fsync,fdatasync,pwrite64 -e inject=fsync,fdatasync,pwrite64:delay_enter=200ms -p "${process[m3]}" &
	process[strace]=$!
	while sleep 0.5; do ctl m1 put greeting hello; done >/dev/null 2>&1 &
	process[writes]=$!
	fires "instance='${client[m3]#http://}'"
	stop writes strace
}

# fill DISK MIB: leaves that much space free.
fill() {
	local size available
	read -r size available < <(df -m --output=size,avail "$1" | tail -n 1)
	fallocate -l "$((available - $2))MiB" "$1/other" || fail "cannot fill $1 ($size MiB)"
}

CairnDiskNearlyFull() {
	for disk in data:m3 wal:log; do
		fill "$dir/${disk#*:}" 180
		fires "disk='${disk%:*}'"
		same "$(query "ALERTS{alertname=~'CairnDisk.*'}")" 1 "alerts about disks:"
		rm "$dir/${disk#*:}/other"
		quiet
	done
}

CairnDiskFull() {
	fill "$dir/log" 100
	fires
	rm "$dir/log/other"
	quiet
}

# certificate FROM UNTIL: replaces the certificate of m3. Only "openssl ca" takes a start in the past.
certificate() (
	cd "$dir" || exit 1
	[ -e own.csr ] || openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout own-key.pem -subj /CN=m3 -out own.csr 2>/dev/null
	: >issued
	printf '%s\n' '[own]' database=issued serial=serial policy=names '[names]' commonName=supplied >ca.conf
	openssl ca -batch -config ca.conf -name own -selfsign -rand_serial -md sha256 -notext -outdir . -keyfile own-key.pem -in own.csr \
		-startdate "$(date -ud "$1" +%Y%m%d%H%M%SZ)" -enddate "$(date -ud "$2" +%Y%m%d%H%M%SZ)" -out new.pem 2>openssl.log ||
		fail "$(cat openssl.log)"
	mv new.pem own.pem
)

CairnCertificateExpiresSoon() {
	certificate "-1 year" "+13 days"
	fires "flag='peer-cert-file',subject='CN=m3'"
	certificate "-1 year" "+15 days"
	quiet
}

CairnCertificateExpired() {
	certificate "-1 year" "-1 hour"
	fires
	cp "$dir/own.pem" "$dir/cas.pem"
	certificate now "+1 year"
	quiet
	restart m3 --peer-trusted-ca-file "$dir/cas.pem"
	fires "flag='peer-trusted-ca-file'"
	cat "$dir/own.pem" >>"$dir/cas.pem"
	quiet
}

# The alert has to fire before the member closes connections.
CairnFewFilesLeft() {
	printf '#!/bin/sh\nexec prlimit --nofile=1024 "%s" "$@"\n' "$binary" >"$dir/limited"
	chmod +x "$dir/limited"
	binary=$dir/limited restart m3
	writable
	(
		for _ in {1..750}; do
			exec {connection}<>"/dev/tcp/127.0.0.1/${client[m3]##*:}"
			printf 'GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n' >&"$connection"
		done
		exec sleep "$PATIENCE"
	) &
	process[connections]=$!
	fires
	kill9 connections
}

CairnDatabaseNearlyFull() {
	for i in 1 2 3 4; do head -c 1000000 /dev/urandom | ctl m3 put "large/$i" >/dev/null || fail "put"; done
	restart m3 --quota-backend-bytes 4700000
	fires
	restart m3
}

CairnDatabaseFull() {
	restart m3 --quota-backend-bytes 1000
	eventually over_quota || fail "m3 takes writes above its quota"
	fires
	restart m3
	eventually ctl m1 alarm disarm >/dev/null
	quiet
}
over_quota() { ctl m3 put greeting hello 2>&1 | grep -q "space exceeded"; }

CairnDataCorrupt() {
	req POST "${client[m1]}/v3/maintenance/alarm" \
		-d "$(printf '{"action":"ACTIVATE","alarm":"CORRUPT","memberID":"%u"}' "0x$(member_id m3)")"
	want 200
	fires
	eventually ctl m1 alarm disarm >/dev/null
	quiet
}

# The next ones use the functions of programs.sh. They come after those that count on the size of the database.
CairnInstancesLost() {
	app put settings/mode good >/dev/null
	serve web1 web2 web3
	all_serve 3
	step "a deploy, a good rollout and a clean stop are no problem"
	stop web1
	all_serve 2
	serve web1
	all_serve 3
	app put settings/mode better >/dev/null
	app services web --wait >"$dir/out" 2>&1 || fail "$(cat "$dir/out")"
	stop web3
	all_serve 2
	no_problem_so_far web

	step "a killed instance is one"
	kill9 web2
	fires_once web
	follow_doctor instances-lost vanished
	serve web2
	quiet
	stop web1 web2
	none_serves
}

CairnRolloutHalted() {
	app put settings/mode good >/dev/null
	serve web1 web2
	all_serve 2
	app put settings/mode bad >/dev/null
	fires_once web
	follow_doctor rollout-halted halted
	app put settings/mode good >/dev/null
	quiet
	stop web1 web2
	none_serves
}

CairnJobFailed() {
	app lock --once-per 24h jobs/good -- true
	app lock --once-per 24h jobs/backup -- sh -c 'exit 3' 2>/dev/null
	fires_once jobs/backup
	follow_doctor job-failed "exit status 3"

	step "it neither ends nor doubles with a new leader, or without one"
	local first second
	first=$(await_leader)
	kill9 "$first"
	eventually other_leader "$first" || fail "there is no new leader"
	second=$(await_leader)
	evaluated_with 'count(cairn_programs_known == 1) == 2'
	kill9 "$second"
	evaluated_with 'max(cairn_programs_known) == 0'
	start "$first" "$second"
	evaluated_with 'count(cairn_programs_known == 1) == 3'
	fires_once jobs/backup
	finds "changes(ALERTS_FOR_STATE{alertname='$alert'}[1h]) == 0" || fail "it has begun anew"
	no_problem_so_far jobs/good

	step "it also fires for members without a flag, which show no name"
	for m in m1 m2 m3; do restart $m --metrics-prefixes 0; done
	fires "name=''"
	eventually finds_nothing "ALERTS{alertname='$alert',name!=''}" || fail "it fires twice"
	! curl -fsS "${client[m1]}/metrics" | grep jobs/backup || fail "the metrics have a name"
	app del jobs/backup.last-run >/dev/null
	quiet
	for m in m1 m2 m3; do restart $m; done
	writable
}

CairnJobOverdue() {
	app lock --once-per 1s jobs/tick -- true
	fires_once jobs/tick
	follow_doctor job-overdue overdue
	app del jobs/tick.last-run >/dev/null
	quiet
}

CairnJobHangs() {
	background hanging lock --once-per 1s jobs/import -- sleep "$PATIENCE"
	fires_once jobs/import
	follow_doctor job-hangs hangs
	stop hanging
	app del jobs/import.last-run >/dev/null
	quiet
}

# The ID of a task is the time at which it was added.
CairnTasksOld() {
	app queue add queues/new task >/dev/null
	app queue add queues/mails task >/dev/null
	app queue pause queues/paused >/dev/null
	for queue in paused mails; do app put "queues/$queue/$(date -d '-61 minutes' +%s%N)" task >/dev/null; done
	fires_once queues/mails
	follow_doctor tasks-old waiting
	no_problem_so_far 'queues/(new|paused)'
	background worker queue work queues/mails -- true
	quiet
	stop worker
}

CairnTasksSetAside() {
	app queue add queues/bills task >/dev/null
	background worker queue work queues/bills --attempts 1 -- false
	fires_once queues/bills
	stop worker
	follow_doctor tasks-set-aside "exit status 1"
	app queue retry queues/bills --all >/dev/null
	quiet
}

scrape_every() {
	sed -i -E "s/(scrape_interval): .*/\1: $1/" "$dir/config/prometheus.yaml"
	kill -HUP "${process[prometheus]}"
}

# More queues have a problem than the metrics have room for.
CairnProgramsUnknown() {
	scrape_every 10s # a scrape fails after its interval, and a busy machine needs seconds for these series
	for i in {1..158}; do
		jq -n --arg i "$i" '{success: [range(64) | "many/\($i)-\(.)" | (. + ".failed/", . + ".taken/set-aside/") |
			{request_put: {key: (. + "1700000000000000000" | @base64)}}]}' |
			curl -sf -o /dev/null "${client[m1]}/v3/kv/txn" -d @- || fail "txn"
	done
	fires
	app del many/ --prefix >/dev/null
	scrape_every 1s
	quiet
}

# First the leader has no archive. Then it has one that it cannot write.
CairnArchiveLate() {
	: >"$dir/archive"
	restart m3 --archive "$dir/archive" --archive-key-file none
	fires
	eventually ctl m1 --endpoints "${client[m1]},${client[m2]},${client[m3]}" move-leader "$(member_id m3)" >/dev/null 2>&1
	fires "instance='${client[m3]#http://}'"
	rm "$dir/archive"
	quiet
	restart m3
}

CairnMembersReplacedOften() {
	for m in m1 m3; do restart $m --autopilot; done
	flags["m2"]+=" --autopilot"
	for _ in 1 2 3; do
		stop m2
		find "$dir/m2" -mindepth 1 -delete # it is a mount point
		start m2
		eventually curl -sf -o /dev/null "${client[m2]}/readyz" || fail "m2 does not come back"
	done
	fires
}

CairnMemberDown() {
	kill9 m3
	fires
	alert=CairnNoLeader quiet
	start m3
}

CairnNoLeader() {
	kill9 m2 m3
	fires
	start m2 m3
}

# In Kubernetes, the targets go away with the pods. This one is last, because they do not come back.
CairnNoMetrics() {
	sed -i 's/targets: .*/targets: []/' "$dir/config/prometheus.yaml"
	kill -HUP "${process[prometheus]}"
	fires
}
