# shellcheck shell=bash
# shellcheck disable=SC2154,SC2034 # cluster.sh sets $dir, $module, $binary and $port, and reads $process
# What the scripts of this folder share: the pages of the manual, and a cluster of "cluster new".
# shellcheck source=/dev/null
. "$(dirname "${BASH_SOURCE[0]}")/../../process/cluster.sh"
mkdir "$dir/bin"
ln -s "$binary" "$dir/bin/cairn"
PATH=$dir/bin:$PATH
export ETCDCTL_COMMAND_TIMEOUT=${PATIENCE}s ETCDCTL_DIAL_TIMEOUT=${PATIENCE}s
export PORTS_IN_A_ROW=1
cd "$dir" || exit 1

# printed PAGE TEXT prints the first block of a page that has the text.
printed() {
	awk -v text="$2" '/^ *```/ {
			if (inside && index(block, text)) { printf "%s", block; found = 1; exit }
			inside = !inside; start = index($0, "`"); block = ""; next
		}
		{ block = block substr($0, start) "\n" } END { exit !found }' "$module/docs/$1.md" ||
		fail "docs/$1.md has no block with $2"
}

# background NAME COMMAND... starts a process, whose output goes to NAME.log.
background() {
	"${@:2}" >>"$dir/$1.log" 2>&1 &
	process["$1"]=$!
}

start_member() { background "$1" cairn --config-file "$dir/prod/$1/cairn.yaml"; }

# secure_cluster NAME... starts members with TLS and users, and makes this shell their root.
secure_cluster() {
	local name arguments=()
	for name; do
		free_port
		arguments+=(--member "$name=127.0.0.1:$port")
		free_port # the next one, for its peers
	done
	cairn cluster new prod --local "${arguments[@]}" >/dev/null || fail "cluster new has failed"
	for name; do start_member "$name"; done
	eventually quietly cairn cluster init prod || fail "$(tail -n 5 "$1.log")"
	# shellcheck source=/dev/null
	. prod/admin.env
}

await() { eventually quietly "$@" || fail "this does not happen: $*"; }
