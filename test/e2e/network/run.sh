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
unshare --net --mount --pid --fork true || fail "cannot make namespaces here"

# The tests have namespaces of their own, which end with them. They cannot download modules there.
${GO:-go} list -deps ../../../cmd/cairn >/dev/null
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
${GO:-go} test -tags e2e -c -o "$dir/network.test" .
CAIRN_NETWORK_TESTS=1 "$dir/network.test" -test.v -test.timeout 30m "$@"
