#!/usr/bin/env bash
# Runs the tests of Kubernetes' storage layer and watch cache, which are in the module k8s.io/apiserver, against cairn.
# Then it moves a cluster below a running API server from etcd to cairn and back: see move.
#
#   compat/kubernetes/run.sh                                 both
#   compat/kubernetes/run.sh storage -run TestList           only the storage tests, with flags of "go test"
#   SERVER=/usr/bin/etcd compat/kubernetes/run.sh storage    the same with another server than this cairn
#   compat/kubernetes/run.sh move -etcd 3.7                  only the move, with flags of its test
#
# The first run compiles most of Kubernetes' libraries: half an hour on two cores. Later runs take six minutes. The
# sources of the tests stay in the user's cache, because the Go build cache knows compiled packages by their directory.
#
# All tests pass. Kubernetes itself skips a few of them.
# Run it as root, or on a quiet machine: some tests of Kubernetes have limits on real time.
set -euo pipefail
cd "$(dirname "$0")"
root=$(cd ../.. && pwd)
export GOWORK=off
cache=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/cairn/kubernetes
mkdir -p "$cache"
exec 9>"$cache/lock"
flock 9 # one run at a time changes the sources
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

# Our testserver takes the place of theirs.
go mod download k8s.io/apiserver
source=$(go list -m -f '{{.Dir}}' k8s.io/apiserver)
apiserver=$cache/$(basename "$source")
[ -d "$apiserver" ] || { cp -r "$source" "$tmp/apiserver" && chmod -R u+w "$tmp/apiserver" && mv "$tmp/apiserver" "$apiserver"; }
cp testserver/testserver.go "$apiserver/pkg/storage/etcd3/testserver/test_server.go"
rm -f "$apiserver/pkg/storage/etcd3/testserver/test_server_test.go" # it tests only their testserver
cp go.mod go.sum "$cache"
go mod edit -replace "k8s.io/apiserver=$apiserver" -replace "github.com/cairn-kv/cairn=$root" \
	-replace "github.com/cairn-kv/cairn/compat=$root/compat" "$cache/go.mod"

export SERVER=${SERVER:-${CAIRN_BIN:-}}
if [ -z "$SERVER" ]; then
	SERVER=$tmp/cairn
	(cd "$root" && CGO_ENABLED=0 go build -o "$SERVER" ./cmd/cairn)
fi
flags=(-modfile "$cache/go.mod" -mod mod -vet off)
status=0

storage() {
	local log=$cache/log.txt packages=k8s.io/apiserver/pkg/storage
	echo "The storage tests write to $log."
	# TestCompact gives two writes only 100 ms. Kubernetes runs its etcd without syncs for that,
	# and cairn always syncs. So the data is in memory, and the tests go before other processes.
	go test "${flags[@]}" -exec 'env TMPDIR=/dev/shm nice -n -15' -v -parallel 2 -timeout 30m "$@" \
		$packages/etcd3/... $packages/cacher/... $packages/storagebackend/factory/... >"$log" 2>&1 || status=$?
	# One line for each package with tests, and one for each test that failed.
	awk '
		$1 == "---" { n[$2]++; if ($2 == "FAIL:") failed = failed "  " $3 "\n" }
		$1 == "ok" || $1 == "FAIL" && NF > 1 {
			if (!head++) printf "%6s %6s %7s  %s\n", "PASSED", "FAILED", "SKIPPED", "PACKAGE"
			printf "%6d %6d %7d  %s%s\n%s", n["PASS:"], n["FAIL:"], n["SKIP:"], $2, $1 == "ok" ? "" : " FAILED", failed
			for (k in n) sum[k] += n[k]
			delete n; failed = ""
		}
		END { printf "%6d %6d %7d  all\n", sum["PASS:"], sum["FAIL:"], sum["SKIP:"] }' "$log"
}

move() {
	go test "${flags[@]}" -c -o "$tmp/move.test" ./move
	# With -trimpath, the API server finds the certificates in its module only by these variables.
	if [[ $(go env GOFLAGS) == *-trimpath* ]]; then
		TEST_SRCDIR=$(go env GOMODCACHE)
		export TEST_SRCDIR TEST_WORKSPACE=.
	fi
	(cd move && "$tmp/move.test" -test.v -test.timeout 20m "$@") || status=$?
}

case ${1:-all} in
all) storage && move ;;
storage | move) "$@" ;;
*) echo "usage: $0 [storage|move [flags]]" >&2 && exit 2 ;;
esac
exit "$status"
