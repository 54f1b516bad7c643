# shellcheck shell=bash
# For the parts in which a client writes through the service of the release.
# shellcheck source=release.sh
. "$(dirname "${BASH_SOURCE[0]}")/release.sh"
written=$(mktemp) failed=$(mktemp) writing=$(mktemp)
connect_timeout=30

post() { curl -sS -m 30 --connect-timeout "$connect_timeout" --fail-with-body "$@"; }

# log_in URL PASSWORD prints a token of root, or the error.
log_in() {
	post "$1/auth/authenticate" \
		-d "{\"name\": \"root\", \"password\": \"$2\"}" 2>&1 | sed 's/.*"token":"\([^"]*\).*/\1/'
}

# write_on uses a new connection for each call, and no retry. So it notices each lost call.
write_on() {
	local i out url secret token=
	url=http://$(service)/v3 secret=$(password)
	for ((i = 0; ; i++)); do
		[ -e "$writing" ] || return 0
		if { [ -z "$secret" ] || { out=$(log_in "$url" "$secret") && token=$out; }; } &&
			out=$(post "$url/kv/put" -H "Authorization: $token" \
				-d "{\"key\": \"$(printf %s "w/$1/$i" | base64)\"}" 2>&1); then
			echo "w/$1/$i" >>"$written"
		else
			echo "$(date +%T) $out" >>"$failed"
		fi
		sleep 0.1
	done
}

# while_writing NAME COMMAND...
while_writing() {
	: >"$failed"
	: >"$writing"
	trap 'rm -f "$writing"' EXIT
	write_on "$1" &
	"${@:2}"
	rm "$writing"
	wait # a call to a pod that is gone fails only at its timeout
	grep -q "^w/$1/" "$written" || fail "no write has succeeded: $(tail "$failed")"
}

no_call_fails() {
	while_writing "$@"
	[ ! -s "$failed" ] || fail "$(wc -l <"$failed") calls have failed: $(cat "$failed")"
}

nothing_is_lost() {
	local stored
	stored=$(ctl get w/ --prefix --keys-only | sort)
	same "$(sort "$written" | comm -23 - <(echo "$stored"))" "" "the lost writes"
}
