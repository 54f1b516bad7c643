# shellcheck shell=bash disable=SC2034
# For shell scripts that test a cluster: it has functions for members, a v2 proxy, requests with curl, and checks of
# the responses. All processes use free ports of this machine, and end with the script. CAIRN_BIN names the server.
# Without it, the server of this tree is built.
set -u
script=$(basename "$0" .sh)
module=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
dir=$(mktemp -d "${TMPDIR:-/tmp}/cairn-script-XXXXXX")
doing="start"
declare -A process=() flags=()

finish() {
	trap - EXIT
	trap '' INT TERM
	exec 2>/dev/null # bash reports each killed process
	local p
	for p in "${process[@]}" $(jobs -p); do kill -CONT "$p" && kill -KILL "$p"; done
	wait
	rm -rf "$dir"
}
trap finish EXIT
trap 'exit 130' INT TERM

fail() {
	echo "$script: FAIL in \"$doing\": $*" >&2
	[ "$BASHPID" = "$$" ] || kill -TERM "$$"
	exit 1
}
step() {
	doing="$*"
	echo "$script: $*"
}

. "$module/test/testtime/wait.sh"

now() { date +%s%3N; }

# --- members -----------------------------------------------------------------------------------------------------------

. "$module/internal/base/ports/ports.sh"

unset ETCD_NAME http_proxy HTTP_PROXY all_proxy ALL_PROXY
binary=${CAIRN_BIN:-$dir/cairn}
[ -n "${CAIRN_BIN:-}" ] || (cd "$module" && CGO_ENABLED=0 go build -o "$binary" ./cmd/cairn) || fail "the server does not build"

# --- TLS ---------------------------------------------------------------------------------------------------------------

# With CLUSTER_TLS=1, members, proxies and clients use TLS, and all have certificates.
scheme=http
secure=()

# issue NAME SUBJECT [EXTENSION...]: makes a certificate, $dir/NAME.pem, with its key, $dir/NAME-key.pem. authority
# makes the CA. Both are valid for $days days, by default 2.
authority() {
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$dir/ca-key.pem" -subj "/CN=test" -days "${days:-2}" -out "$dir/ca.pem" 2>/dev/null ||
		fail "openssl cannot make a CA"
}
issue() {
	openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$dir/$1-key.pem" -subj "$2" -out "$dir/$1.csr" 2>/dev/null &&
		openssl x509 -req -in "$dir/$1.csr" -CA "$dir/ca.pem" -CAkey "$dir/ca-key.pem" -CAcreateserial -days "${days:-2}" -out "$dir/$1.pem" \
			-extfile <(printf '%s\n' "${@:3}") 2>/dev/null || fail "openssl cannot make a certificate for $1"
}
if [ -n "${CLUSTER_TLS:-}" ]; then
	scheme=https
	authority
	issue server /O=cairn "subjectAltName=IP:127.0.0.1" "extendedKeyUsage=serverAuth,clientAuth"
	issue client /O=cairn "extendedKeyUsage=clientAuth"
	secure=(--cert-file "$dir/server.pem" --key-file "$dir/server-key.pem" --client-cert-auth --trusted-ca-file "$dir/ca.pem"
		--peer-cert-file "$dir/server.pem" --peer-key-file "$dir/server-key.pem" --peer-client-cert-auth --peer-trusted-ca-file "$dir/ca.pem")
	curl() { command curl --cacert "$dir/ca.pem" --cert "$dir/client.pem" --key "$dir/client-key.pem" "$@"; }
fi

# launch NAME FLAG...: starts a process. Its output goes to $dir/NAME.log.
launch() {
	"$binary" "${@:2}" "${secure[@]}" >>"$dir/$1.log" 2>&1 &
	process[$1]=$!
}

# start NAME...: starts members, for the first time or again, and waits until they serve.
start() {
	local m
	for m in "$@"; do
		# shellcheck disable=SC2086
		launch "$m" --name "$m" --data-dir "$dir/$m" --listen-client-urls "${client[$m]}" --advertise-client-urls "${client[$m]}" \
			--listen-peer-urls "${peer[$m]}" --initial-advertise-peer-urls "${peer[$m]}" --initial-cluster "$cluster" ${flags[$m]:-}
	done
	for m in "$@"; do serves "$m"; done
}
serves() { eventually curl -s -o /dev/null -m 2 "${client[$1]}/version" || fail "$1 does not serve: $(tail -n 5 "$dir/$1.log")"; }

# kill9 NAME...: kills processes, as in a crash. stop ends them with SIGTERM.
kill9() { end KILL "$@"; }
stop() { end TERM "$@"; }
end() {
	local m
	for m in "${@:2}"; do
		{ kill "-$1" "${process[$m]}" && wait "${process[$m]}"; } 2>/dev/null
		unset "process[$m]"
	done
}

# members N [FLAG...]: starts a cluster of m1, m2, ... The client URLs are ${client[m1]}, ...; $K1, $K2 and $K3 are
# the URLs of their keys.
declare -A client=() peer=()
cluster=""
address() {
	free_port && client[$1]=$scheme://127.0.0.1:$port
	free_port && peer[$1]=$scheme://127.0.0.1:$port
}
members() {
	local i names=() n=$1
	shift
	for i in $(seq "$n"); do
		address "m$i"
		flags[m$i]="$*"
		names+=("m$i")
		cluster+="${cluster:+,}m$i=${peer[m$i]}"
	done
	start "${names[@]}"
	K1=${client[m1]}/v2/keys K=$K1
	K2=${client[m2]:-}/v2/keys K3=${client[m3]:-}/v2/keys
	eventually led "${names[@]}" || fail "there is no leader"
}
led() {
	local m
	for m in "$@"; do
		[ "$(curl -s -m 2 "${client[$m]}/health" | jq -r .health)" = true ] || return 1
	done
}

# leader [NAME]: prints the name of the leader, as a member knows it.
leader() {
	local m
	for m in "${1:-}" m1 m2 m3; do
		if [ -z "$m" ] || [ -z "${process[$m]:-}" ]; then continue; fi
		# "jq -e" of jq 1.6 would succeed without any input.
		curl -sf -m 2 "${client[$m]}/v2/members/leader" | jq -r '.name // empty' | grep . && return
	done
	return 1
}
await_leader() { eventually leader >"$dir/leader" || fail "there is no leader"; tail -n 1 "$dir/leader"; }

# proxy: starts the v2 proxy P. $KP is the URL of the keys behind it.
proxy() {
	free_port && client[P]=$scheme://127.0.0.1:$port
	launch P --proxy on --name P --data-dir "$dir/P" --listen-client-urls "${client[P]}" --initial-cluster "$cluster" "$@"
	KP=${client[P]}/v2/keys
	serves P
	eventually proxied || fail "the proxy does not find the members"
}
proxied() { [ "$(curl -s -m 2 "${client[P]}/v2/config/local/proxy" | jq '.endpoints | length')" = 3 ]; }

# --- requests ----------------------------------------------------------------------------------------------------------

# req METHOD URL [CURL OPTION...]: sends one request. The response is in $status, $index (X-Etcd-Index) and $body.
req() {
	local out began=$SECONDS
	out=$(curl -s -m "$PATIENCE" -X "$1" -w '\n%{http_code} %header{x-etcd-index}' "${@:2}")
	status="" index="" took=$((SECONDS - began))
	read -r status index <<<"${out##*$'\n'}"
	body=${out%$'\n'*}
}
# put, post, get, del PATH [NAME=VALUE...]: sends a request to $K. "K=$K2 put ..." uses another member. The values are
# those of the form.
put() { form PUT "$@"; }
post() { form POST "$@"; }
form() {
	local method=$1 path=$2 data=() v
	shift 2
	for v in "$@"; do data+=(--data-urlencode "$v"); done
	req "$method" "$K$path" "${data[@]}"
}
get() { req GET "$K$1"; }
del() { req DELETE "$K$1"; }

field() { jq -r "$1" <<<"$body" 2>/dev/null; }

# want STATUS [JQ VALUE]...: checks the last response.
want() {
	[ "$status" = "$1" ] || fail "status $status, want $1: $body"
	shift
	while [ $# -gt 0 ]; do
		local got
		got=$(field "$1")
		# A slow write uses up some of its TTL.
		if [[ $1 == .node.ttl && $got$2 =~ ^[0-9]+$ ]] && ((got < $2 && got >= $2 - took)); then got=$2; fi
		[ "$got" = "$2" ] || fail "$1 is \"$got\", want \"$2\": $body"
		shift 2
	done
}
same() { [ "$1" = "$2" ] || fail "${3:-got} \"$1\", want \"$2\""; }

# --- watches -----------------------------------------------------------------------------------------------------------

# watching N: waits until the members m1 to m3 have N watchers in all.
watching() { eventually has_watchers "$1" || fail "the members do not have $1 watchers"; }
has_watchers() {
	local m
	[ "$(for m in m1 m2 m3; do curl -s "${client[$m]}/v2/stats/store"; done | jq -s 'map(.watchers) | add')" = "$1" ]
}

# follow NAME PATH INDEX: watches PATH from INDEX on, with one poll after the other (section 7.4 of the API). It
# writes a line "milliseconds response" for each event to $dir/NAME.events.
follow() {
	local sep='?'
	[[ $2 == *\?* ]] && sep='&'
	: >"$dir/$1.events"
	(
		at=$3
		# The index of the node comes before that of prevNode, and values cannot have unescaped quotes.
		modified='"modifiedIndex":([0-9]+)'
		while :; do
			out=$(curl -s -m "$PATIENCE" "$K$2${sep}wait=true&waitIndex=$at")
			if [[ $out =~ $modified ]]; then
				at=$((BASH_REMATCH[1] + 1))
				printf '%s %s\n' "$(now)" "$out" >>"$dir/$1.events"
			elif [[ $out == *errorCode*401* ]]; then
				printf '%s %s\n' "$(now)" "$out" >>"$dir/$1.events"
				exit
			else
				sleep 0.1 # the member has stopped or is not running: try again
			fi
		done
	) &
	process[follow-$1]=$!
}
# events NAME [JQ]: prints the events of follow, one in each line; by default "action key value".
events() { cut -d' ' -f2- "$dir/$1.events" | jq -r "${2:-"\"\\(.action) \\(.node.key) \\(.node.value // \"-\")\""}"; }
count() { wc -l <"$dir/$1.events"; }
has_events() { [ "$(count "$1")" -ge "$2" ]; }
# told NAME N: waits for N events, and checks that there are no more.
told() {
	eventually has_events "$1" "$2" || fail "$1 has $(count "$1") events, want $2: $(events "$1")"
	[ "$(count "$1")" = "$2" ] || fail "$1 has $(count "$1") events, want $2: $(events "$1")"
}
