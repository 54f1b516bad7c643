#!/usr/bin/env bash
# Tests runner.sh with fake steps, in a small repository.
set -euo pipefail
runner=$(cd "$(dirname "$0")" && pwd)/runner.sh
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
export TRACE=$dir/trace
unset LANES SEED GOFLAGS
git init -q "$dir/repo"
cd "$dir/repo"
commit() { git add -A && git -c user.name=t -c user.email=t@localhost commit -qm x --allow-empty; }

echo /bin/ >.gitignore
echo one >source
cp "$runner" .
cat >run <<'END'
#!/usr/bin/env bash
set -euo pipefail
. ./runner.sh
note() { echo "$1" >>"$TRACE" && echo "output of $1"; }
built() { once build note build; note "$1"; }
breaks() { note breaks; [ -e "$TRACE.repaired" ] | cat; note after; }
bad_build() { once bad breaks; note used; }
hangs() { sleep 600 & echo $! >"$TRACE.pid"; wait; }
meets() { touch "$TRACE.$1"; until [ -e "$TRACE.$2" ]; do sleep 0.1; done; }
finds() { note "seed $SEED"; sleep 0.5; [ "$SEED" = 7 ]; }
step a broken always breaks
step a small plain built small
step a large all built large
step b other always built other
step b writes named cp run source
step b hangs named hangs
step b left named meets left right
step b right named meets right left
step b user1 named bad_build
step b user2 named bad_build
step c timed quiet note timed
step s steady 1 sleep 0.5
step s finds 1 finds
step s slow 1000 note slow
[ -z "${HANG:-}" ] || step s endless 1 hangs
main "$@"
END
chmod +x run
commit

fail() {
	echo "FAIL at line ${BASH_LINENO[-2]}: $*"
	cat "$dir/out"
	exit 1
}
# runs STATUS TRACE ARGUMENT... checks the exit status, and which commands have run.
runs() {
	local status=0 trace
	: >"$TRACE"
	./run "${@:3}" >"$dir/out" 2>&1 || status=$?
	trace=$(sort "$TRACE" | paste -sd ' ')
	[ $status = "$1" ] || fail "the status is $status"
	[[ $trace =~ ^$2$ ]] || fail "these have run: $trace"
}
prints() { grep -qE -- "$1" "$dir/out" || fail "no line matches $1"; }
ended() { [[ $(cut -d ' ' -f 3 "/proc/$(<"$TRACE.pid")/stat" 2>/dev/null) =~ ^Z?$ ]] || fail "it runs"; }

# A failure ends its step at once, also within a function or a pipe. The other steps go on.
runs 1 'breaks build other small'
prints '^a +broken +[0-9]+ +[0-9]+ +FAILED.*To repeat: .ci/run broken$'
prints '^b +other +[0-9]+ +[0-9]+ +passed$'
prints '^output of small$'
runs 1 'breaks breaks' user1 user2
runs 1 'breaks build large other' all b large
runs 0 'build small' small
prints '^output of small$'
runs 0 timed c
runs 0 '' left right
runs 2 '' small nonsense

# Only --resume uses earlier results, and only good ones. A pass does not hide an earlier failure.
runs 1 'breaks' --resume
prints '^b +other .*passed in an earlier run$'
touch "$TRACE.repaired"
runs 0 'after breaks' --resume
prints 'broken .*passed, but has failed before'
runs 0 '' --resume
prints 'broken .*has failed before'
everything='after breaks build other small'
runs 0 "$everything"
rm "$TRACE.repaired"
runs 1 breaks broken
runs 1 breaks --resume
touch "$TRACE.repaired"

# No change of the tree stays hidden.
git update-index --assume-unchanged source
echo two >source
runs 0 "$everything" --resume
git update-index --no-assume-unchanged source
touch new
runs 0 "$everything" --resume
commit
runs 0 "$everything" --resume
GOFLAGS=-short runs 0 "$everything" --resume
runs 1 '' --resume other writes
prints 'the tree has changed'
git checkout -q source
runs 1 '' --resume writes
git checkout -q source

# An interrupt ends all processes of a step, and keeps what has passed.
commit
for signal in INT TERM; do
	rm -f "$TRACE.pid"
	# A command in the background ignores SIGINT, and so do all its children, perhaps this test.
	LANES=1 env --default-signal=INT ./run other hangs small >"$dir/out" 2>&1 &
	until [ -s "$TRACE.pid" ]; do sleep 0.1; done
	kill -$signal $!
	if wait $!; then fail "an interrupted run has passed"; fi
	prints '^b +hangs .*interrupted$'
	ended
done
runs 0 'build small' --resume other small

# The search has new seeds, keeps its findings and its time, and is never resumed.
runs 1 'seed [0-9]+( seed [0-9]+)*' search 5s
seed=$(sed -n '1s/seed //p' "$TRACE")
prints "FAILED: see bin/ci/findings/finds.$seed.log. To repeat: SEED=$seed .ci/run finds"
grep -q "output of seed $seed" "bin/ci/findings/finds.$seed.log" || fail "the finding is lost"
SEED=$seed runs 1 "seed $seed" finds
SEED=7 runs 0 'seed 7' finds
SEED=7 runs 0 'seed 7' --resume finds
HANG=1 LANES=3 runs 1 '.*' search 5s
prints 'endless.* unfinished: the time is over'
ended
runs 2 '' search 1s
runs 2 '' search soon
echo "ok  	.ci/runner.sh"
