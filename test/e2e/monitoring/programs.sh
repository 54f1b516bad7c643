# shellcheck shell=bash disable=SC2154,SC2034
# For causes.sh: runs services, jobs and queues, and checks what Prometheus and the doctor say about them.

endpoints() { echo "${client[m1]},${client[m2]},${client[m3]}"; }
# app COMMAND...: runs a command for applications. "background NAME COMMAND..." leaves it running.
app() { ETCDCTL_ENDPOINTS=$(endpoints) ETCDCTL_COMMAND_TIMEOUT=${PATIENCE}s "$binary" "$@"; }
background() {
	ETCDCTL_ENDPOINTS=$(endpoints) XDG_STATE_HOME=$dir/state "$binary" "${@:2}" >>"$dir/$1.log" 2>&1 &
	process[$1]=$!
}

# serve NAME...: starts instances of the service web. Their program exits if the setting "mode" is "bad".
declare -A web_port=()
serve() {
	local name
	for name; do
		[ -n "${web_port[$name]:-}" ] || { free_port && web_port[$name]=$port; }
		# shellcheck disable=SC2016
		background "$name" run --env settings --watch --service web --addr "127.0.0.1:${web_port[$name]}" --shutdown-delay 0s -- \
			sh -c '[ "$MODE" != bad ] && exec python3 -m http.server --bind 127.0.0.1 "$0"' "${web_port[$name]}"
	done
}
all_serve() {
	eventually finds "min(cairn_service_instances{name='web',state='healthy'}) == $1 and max(cairn_service_listed_instances{name='web'}) == $1" ||
		fail "web does not have $1 instances: $(app services web)"
}
none_serves() { eventually finds "max(cairn_service_listed_instances{name='web'}) == 0" || fail "web still has instances"; }

# evaluated_with EXPRESSION: waits until it finds something, and until the rules have run twice after that.
evaluated_with() {
	eventually finds "$1" || fail "no data: $1"
	eventually finds "timestamp(ALERTS{alertname='$alert'}) > $(date +%s) + 2" || fail "it has ended"
}
other_leader() { [ "$(leader || echo "$1")" != "$1" ]; }

# fires_once NAME: waits until $alert fires for a program. All members together make one alert.
fires_once() {
	fires "name='$1'"
	same "$(query "count_over_time(ALERTS{alertname='$alert',alertstate='firing',name='$1'}[1h])")" 1 "alerts:"
}
# no_problem_so_far NAMES: checks that no scrape has shown a problem of these programs.
no_problem_so_far() {
	finds_nothing "count_over_time(cairn_program_problem{name=~'$1'}[1h])" || fail "a false alarm: $(cat "$dir/answer")"
}

# follow_doctor CODE TEXT: runs the command that the doctor prints for a finding, and looks for a text in its output.
follow_doctor() {
	local command
	command=$(app doctor -w json | jq -er --arg code "$1" '.findings[] | select(.code == $code and (.severe | not)) | .commands[0]') ||
		fail "the doctor does not say $1: $(app doctor)"
	# shellcheck disable=SC2317,SC2329
	(cairn() { "$binary" "$@"; } && eval "$command") >"$dir/out" 2>&1 || fail "$command: $(cat "$dir/out")"
	grep -qi "$2" "$dir/out" || fail "$command does not say \"$2\": $(cat "$dir/out")"
}
