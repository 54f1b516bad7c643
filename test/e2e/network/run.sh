#!/usr/bin/env bash
# Tests clusters while networks, disks and processes fail. Each of the three members has its own network namespace.
# The tests need root on Linux. Arguments go to the tests: -long for more rounds, -seed N for other faults,
# -test.run NAME for some tests, -test.run none -test.bench NAME for a measurement. bench/timings.sh checks the times.
set -euo pipefail
cd "$(dirname "$0")"
. ../packages.sh
fail() { skip "clusters in networks of their own: $*"; exit 77; } # the tests cannot run here
[ "$(uname -s)" = Linux ] || fail "needs Linux"
[ "$(id -u)" = 0 ] || fail "needs root: it makes network namespaces and mounts"
need iproute2 mount util-linux e2fsprogs || true # other systems have the tools in other packages
for tool in ip mount umount mkfs.ext4 fsfreeze; do command -v "$tool" >/dev/null || fail "needs $tool"; done

# The names of all namespaces and mounts begin with this prefix. They are removed at the end.
export CAIRN_NETWORK_TESTS=1 CAIRN_NETWORK_PREFIX="cairn-$$-"
ip netns add "${CAIRN_NETWORK_PREFIX}try" || fail "cannot make network namespaces here"
ip netns del "${CAIRN_NETWORK_PREFIX}try"

dir=$(mktemp -d)
tests=""
finish() {
	trap - EXIT INT TERM
	[ -z "$tests" ] || { kill -TERM "$tests" && wait "$tests"; } 2>/dev/null || true
	"$dir/network.test" -sweep || true
	rm -rf "$dir"
}
trap finish EXIT
trap 'exit 130' INT TERM
${GO:-go} test -tags e2e -c -o "$dir/network.test" .
"$dir/network.test" -test.v -test.timeout 30m "$@" &
tests=$!
wait "$tests" && code=0 || code=$?
tests=""
exit "$code"
