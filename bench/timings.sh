#!/usr/bin/env bash
# Checks the limits on real time: failovers, slow disks, requests during attacks, and v2 writes.
# It plays the scenes of the tests with -strict. It needs root, and a machine that does nothing else.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
go=${GO:-go}
status=0
"$go" test -tags e2e -count 1 ./test/e2e/security -run OnMemory -strict || status=1
"$go" test -tags e2e ./test/e2e/single -run none -bench V2Throughput || status=1
test/e2e/network/run.sh -test.skip TestDoctor -strict || status=1
exit $status
