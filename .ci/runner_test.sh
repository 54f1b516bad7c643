#!/usr/bin/env bash
# Tests runner.sh and results.sh with fake steps, in a small repository.
set -euo pipefail
CI_DIR=$(cd "$(dirname "$0")" && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
export CI_DIR TRACE=$dir/trace XDG_CACHE_HOME=$dir/cache
unset SEED GOFLAGS
# shellcheck source=../test/testtime/wait.sh
. "$CI_DIR/../test/testtime/wait.sh"
git init -q "$dir/repo"
cd "$dir/repo"
export GIT_{AUTHOR,COMMITTER}_NAME=t GIT_{AUTHOR,COMMITTER}_EMAIL=t@localhost
commit() { git add -A && git commit -qm x --allow-empty; }

echo /bin/ >.gitignore
touch source harness guide.md
echo 'go 1' >"$TRACE.tools"
cat >run <<'END'
#!/usr/bin/env bash
set -euo pipefail
. "$CI_DIR/runner.sh"
. "$CI_DIR/../test/testtime/wait.sh"
build_program() { [ -z "${BAD_SOURCE:-}" ]; sed '/^#/d' source >bin/program; echo bin/program; }
list_tools() { cat "$TRACE.tools"; }
note() { echo "$1" >>"$TRACE" && echo "output of $1"; }
built() { once build note build; note "$1"; echo "${INSTALL:-make 1}" >>"$TRACE.tools"; }
breaks() { note breaks; [ -e "$TRACE.repaired" ] | cat; note after; }
bad_build() { once bad breaks; note used; }
goes_on() { for _ in 1 2; do once bad false || note refused; done; }
hangs() { echo "${OUTPUT:-}"; sleep 600 & echo $! >"$TRACE.pid"; wait; }
meets() { touch "$TRACE.$1"; eventually test -e "$TRACE.$2"; }
finds() { note "seed $SEED"; [ "$SEED" = 7 ]; }
holds() { for lane; do mkdir "$TRACE.$lane"; done; sleep 0.3; rmdir "${@/#/$TRACE.}"; }
at_night() { note "$1"; [ "${FAIL:-}" != "$1" ]; [ "${HANG:-}" != "$1" ] || hangs; }
# The runner's clock jumps by an hour when a step hangs, and when the search has made a finding.
sleep() {
	command sleep "${1/0.2/0.02}"
	if [ -s "$TRACE.pid" ] || [ -d bin/ci/findings ]; then SECONDS=$((SECONDS + 3600)); fi
}
suite change 2
step broken real 1 breaks
step small real "${MINUTES:-1}"
part nothing true
part small-one built small ${ARGUMENT:-}
step other idle 1 built other
[ -z "${ALONE:-}" ] || step whole alone 1 true
suite release 3
step large real 1 built large
suite nightly 12
step first real 1 at_night first
part rest eval '[ "${FAIL:-}" != rest ]'
step second real 10 at_night second
suite search
[ -z "${SEARCH:-}" ] || step finds real 1 finds
step slow idle 1000 note slow
suite named
step writes real 1 cp run harness
step hangs real 1 hangs
step killed real 1 kill -KILL 0 # its own process group
step left real 1 meets left right
step right idle 1 meets right left
step user1 real 1 bad_build
step user2 idle 1 bad_build
step user3 real 1 goes_on
step joined real 1
part breaking breaks
part noting note 'two words'
step empty real 1
step reads real 1
part page cat guide.md
part code eval 'note "$(cat source new bin/program | wc -l) $(git log -1 --format=%s)"'
[ -z "${TWICE:-}" ] || part small true
without_pages other reads
step late real 0 sleep 1.1
step policy idle 1 bash -c 'chrt --pid $$'
step settings real 1 eval 'echo "fresh=$fresh flags=${GOFLAGS:-}"'
suite lanes
for n in 1 2; do
	step real$n real 1 holds real
	step alone$n alone 1 holds real idle
	step idle$n idle 1 holds idle
done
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
ended() {
	[[ $(cut -d ' ' -f 3 "/proc/$(<"$TRACE.pid")/stat" 2>/dev/null) =~ ^Z?$ ]] || fail "it runs"
	rm "$TRACE.pid"
}

# A failure ends its step at once, also within a function or a pipe. The other steps go on.
runs 1 'breaks build other small'
prints '^broken +real +[0-9]+ +60 +[0-9]+ +FAILED.*To repeat: .ci/run broken'
prints '^other +idle +[0-9]+ +60 +[0-9]+ +passed'
prints '^in all +[0-9]+ +120 '
prints '^output of small$'
runs 1 'breaks breaks' user1 user2
runs 0 'refused refused' user3
runs 1 'breaks two words' joined
prints '^--- exit status 1 after [0-9]+ s: .ci/run breaking \(breaks\)$'
runs 0 'two words' noting
runs 0 '' list
prints '^named +joined .* minutes +breaking noting$'
runs 1 '' empty
TWICE=1 runs 2 ''
runs 1 'breaks build large' release
runs 0 'build small' small small
prints '^output of small$'
runs 2 '' small nonsense
BAD_SOURCE=1 runs 1 ''
runs 1 '' killed
prints '^killed .*FAILED'

# The two lanes run side by side, with one step each. Budgets must add up, and fail no step.
runs 0 '' left right
runs 0 '' lanes
runs 0 '' late policy
prints '^late .*passed \(OVER BUDGET\)$'
prints SCHED_IDLE
MINUTES=2 runs 2 ''
prints 'the lane real of change needs 3 minutes'

# Only a pass is used again. It does not hide an earlier failure, and a later failure ends it.
touch "$TRACE.repaired"
runs 0 'after breaks'
prints '^other .*passed in an earlier run'
prints 'broken .*passed, but has failed before'
runs 0 ''
prints 'broken .*has failed before'
rm "$TRACE.repaired"
runs 1 breaks broken
runs 1 breaks
touch "$TRACE.repaired"
everything='after breaks build other small'
runs 0 "$everything" --fresh

# A result outlives a commit and a new tool, and holds in another clone.
echo 'jq 1' >>"$TRACE.tools"
commit
git clone -q . ../clone
(cd ../clone && runs 0 '')

# Each kind of input repeats a step: program, file, mode, command, new file and tool.
echo more >>source
runs 0 "$everything"
chmod +x source
runs 0 "$everything"
ARGUMENT=-long runs 0 'build small'
git update-index --assume-unchanged harness
echo more >>harness
runs 0 "$everything"
git update-index --no-assume-unchanged harness
touch new
runs 0 "$everything"
sed -i 's/go 1/go 2/' "$TRACE.tools"
runs 0 "$everything"
commit

# A page, also a new one, repeats only the steps that can read it. The others get all other files.
with_pages='after breaks build small'
echo more >>guide.md
runs 0 "$with_pages"
mkdir folder
touch 'folder/a page.md'
runs 0 "$with_pages"
echo uncommitted >new
runs 1 '3 x' reads
prints 'guide.md: No such file'
runs 1 '' page
runs 0 "$everything"
mkdir docs
touch docs/pages_test.go # only the ending makes a page, and not the folder
runs 0 "$everything"
commit

# A tool that a step installs is an input of that step.
INSTALL='helm 3' runs 0 'build small' small
sed -i 's/helm 3/helm 4/' "$TRACE.tools"
runs 0 'build small'

# Old results are deleted.
touch -d '32 days ago' "$XDG_CACHE_HOME"/cairn/results/small/*
runs 0 'build small'

# A pass does not count if the tree has changed meanwhile.
echo more >>source
runs 1 'build small' writes small
prints 'the tree has changed'
git checkout -q harness
runs 0 "$everything"

# An interrupt ends all processes of a step, and keeps what has passed.
for signal in INT TERM; do
	echo more >>source
	# A command in the background ignores SIGINT, and so do all its children, perhaps this test.
	env --default-signal=INT ./run small hangs broken >"$dir/out" 2>&1 &
	eventually test -s "$TRACE.pid"
	kill -$signal $!
	if wait $!; then fail "an interrupted run has passed"; fi
	prints '^hangs .*interrupted'
	ended
	runs 0 'after breaks build other'
done

# A night stops at its time. The next one goes on there, also with a new program.
commit
runs 0 first nightly "$(date -d '9 minutes' +%H:%M)"
prints '^second .*the time is too short'
prints '^STOPPED'
HANG=second runs 0 second nightly 30
prints '^second .*the time is over'
ended
echo more >>source
runs 0 'first second' nightly
[ "$(head -n 1 "$TRACE")" = second ] || fail "the night has begun at its start"
runs 0 '' nightly

# The end of the night does not hide a test that has already failed.
OUTPUT='--- FAIL: TestA' HANG=second runs 1 '(first )?second' --fresh nightly 30
prints '^second .*FAILED'
ended
runs 0 second second

# A nightly result names the program that it has tested. Another machine has no results.
next_commit() { echo "$SRANDOM" >>source && commit; }
runs 0 first first
tested="$(sha256sum <bin/program | cut -c 1-12), at commit $(git rev-parse --short=12 HEAD)"
prints "^in all .* program $tested\$"
runs 0 '' nightly-results
prints "^first +passed with this program $tested, on $(date +%Y-)"
prints '^second +passed with this program .*, but has failed before'
next_commit
runs 0 '' nightly-results
prints "^first +passed with another program $tested"
XDG_CACHE_HOME=$dir/machine runs 0 '' nightly-results
prints '^first +not run$'

# A failure of a part ends the pass of its step. Only the whole step can pass again.
runs 0 first first
FAIL=rest runs 1 '' rest
runs 0 '' rest
runs 1 '' nightly-results
prints '^first +FAILED with this program'
runs 0 first first
prints '^first .*passed, but has failed before'

# A failure holds until the step passes again: also with a new program, and when its log has expired.
FAIL=first runs 1 first first
runs 1 '' nightly-results
prints '^first +FAILED with this program'
next_commit
touch -d '32 days ago' "$XDG_CACHE_HOME"/cairn/results/first/*
runs 1 '' nightly-results
prints '^first +FAILED with another program'
prints 'then run: .ci/run first$'
runs 0 first first
runs 0 '' nightly-results

# A pass of an older program, as in a bisection, does not cancel the failure of this one.
next_commit
FAIL=first runs 1 first first
git checkout -q HEAD^
runs 0 first first
git checkout -q -
runs 1 '' nightly-results
prints '^first +FAILED with this program'
next_commit

# The search has new seeds, and keeps its findings and its time. It is a part of each night.
runs 0 'first second' nightly
export SEARCH=1
SEED=7 runs 1 'seed [0-9]+( seed [0-9]+)*' nightly 30
seed=$(sed -n '1s/seed //p' "$TRACE")
prints "FAILED: see bin/ci/findings/finds.$seed.log. To repeat: SEED=$seed .ci/run finds"
grep -q "output of seed $seed" "bin/ci/findings/finds.$seed.log" || fail "the finding is lost"
SEED=$seed runs 1 "seed $seed" finds
SEED=7 runs 0 'seed 7' finds
runs 2 '' search 1
runs 2 '' search soon

# A step that is run by its name uses no cache. The lane "real" runs one package at a time.
runs 0 '' settings
prints '^fresh=1 '
prints ' -p=1 '

# A step that runs alone counts for the budget of a lane.
ALONE=1 runs 2 ''
prints 'the lane real of change needs 3 minutes'

# No setting of the user narrows a check, or lets it pass.
settings=$(cd "$CI_DIR/.." && GOFLAGS=-run=none MAKEFLAGS=--ignore-errors \
	GNUMAKEFLAGS=--ignore-errors MAKEFILES=ignore.mk bash -c '. .ci/commands.sh &&
		echo "$GOFLAGS ${MAKEFLAGS:-} ${GNUMAKEFLAGS:-} ${MAKEFILES:-}"')
[[ $settings == *-trimpath* && ! $settings =~ none|ignore ]] || fail "the steps get $settings"
echo "ok  	.ci/runner.sh"
