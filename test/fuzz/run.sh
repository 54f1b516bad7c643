#!/usr/bin/env bash
# Fuzzes every target in turn with one worker, and prints the results. It runs for MINUTES in total, or for a fixed
# time for each target. Other processes on the machine have priority. Go's build cache keeps inputs that reach new
# code. An input that fails is stored beside its test, as a seed.
#
#   test/fuzz/run.sh MINUTES [REGEXP of targets]
#   EACH=10s test/fuzz/run.sh
#   JOBS=2 EACH=10s test/fuzz/run.sh    two targets at the same time
#   SOME=5 SEED=1 EACH=10s test/fuzz/run.sh    five targets, which the seed selects
set -uo pipefail
cd "$(dirname "$0")/../.."
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
targets=$(grep -rl '^func Fuzz' --include='*_test.go' . | sort | while read -r file; do
	sed -n 's/^func \(Fuzz[A-Za-z0-9]*\)(.*/\1/p' "$file" | sed "s|^|$(dirname "$file") |"
done | grep -E "${2:-.}" | sort -u)
[ -n "$targets" ] || { echo "no target matches ${2:-}" >&2 && exit 2; }
if [ -n "${SOME:-}" ]; then
	targets=$(while read -r target; do
		echo "$(sha256sum <<<"${SEED:-0} $target" | cut -c 1-8) $target"
	done <<<"$targets" | sort | sed -n "1,${SOME}s/^[^ ]* //p")
fi
count=$(echo "$targets" | wc -l)
each=${EACH:-$((${1:?how many minutes?} * 60 / count))s}
echo "$count targets, $each each"
printf '%-22s %-17s %11s %5s %7s %6s  %s\n' package target executions new corpus 'cpu s' result
# A long run follows the coverage of all code. A short one follows only that of cairn: to compile all libraries again
# would take longer than the run.
coverage=(-fuzz .)
[ -z "${EACH:-}" ] || coverage=("-gcflags=$(go list -m)/...=-d=libfuzzer")
run() { # package, target
	local program=$logs/$2.$BASHPID.test cache
	cd "$1" && go test -c -vet=off "${coverage[@]}" -o "$program" . || { echo "build failed" && return 1; }
	cache=$(go env GOCACHE)/fuzz/$(go list .)
	nice -n 19 "$program" -test.run '^$' -test.fuzz "^$2\$" -test.fuzztime "$each" -test.fuzzminimizetime 200x \
		-test.parallel 1 -test.fuzzcachedir "$cache" && rm "$program"
}
TIMEFORMAT='%U %S'
fuzz() { # package, target
	local dir=$1 target=$2 log=$logs/$2 result=ok last
	if ! { time { (run "$dir" "$target") >"$log" 2>&1 </dev/null; }; } 2>"$log.time"; then
		# At the end of the time, Go may report a failure (golang/go#75804).
		if grep -q 'Failing input\|panic:\|build failed' "$log" || ! grep -q '^    context deadline exceeded' "$log"; then
			result=FAILED
			touch "$logs/failed"
			cat "$log" >&2
		fi
	fi
	last=$(grep 'execs:' "$log" | tail -1)
	printf '%-22s %-17s %11s %5s %7s %6s  %s\n' "$dir" "$target" "$(sed -n 's/.*execs: \([0-9]*\).*/\1/p' <<<"$last")" \
		"$(sed -n 's/.*new interesting: \([0-9]*\).*/\1/p' <<<"$last")" "$(sed -n 's/.*total: \([0-9]*\).*/\1/p' <<<"$last")" \
		"$(awk '{ printf "%.0f", $1 + $2 }' "$log.time")" "$result"
}
while read -r dir target; do
	while [ "$(jobs -rp | wc -l)" -ge "${JOBS:-1}" ]; do wait -n; done
	fuzz "$dir" "$target" &
done <<<"$targets"
wait
[ ! -e "$logs/failed" ]
