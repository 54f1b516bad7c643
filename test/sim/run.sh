#!/usr/bin/env bash
# Runs many seeds of the simulator, and its tests with the build tags long and sabotage, in JOBS processes.
# Arguments go to the test program, for example: -sim.seeds 1000 -test.run TestSeeds
set -euo pipefail
cd "$(dirname "$0")"
jobs=${JOBS:-$(getconf _NPROCESSORS_ONLN)}
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

"${GO:-go}" test -vet=off -tags long,sabotage -c -o "$dir/sim.test"
names=$(grep -lxE '//go:build (long|sabotage)' ./*_test.go | xargs sed -nE 's/^func (Test[^(]*)\(.*/\1/p' |
	paste -sd '|' -)
# With 60 seeds and 6 live runs, a process also checks that its runs have covered everything.
seq 0 $((jobs - 1)) | xargs -P "$jobs" -I SHARD "$dir/sim.test" -test.timeout 60m \
	-test.run "^(TestSeeds|TestLiveCluster|$names)\$" -sim.shards "$jobs" -sim.shard SHARD \
	-sim.seeds $((60 * jobs)) -sim.live $((6 * jobs)) "$@"
