# shellcheck shell=bash
# Runs steps in two lanes, goes on after a failure, and prints each time against its budget.
# .ci/run declares the steps, and runner_test.sh tests this file with fake ones.

shopt -s inherit_errexit
# shellcheck source=results.sh
. "$(dirname "${BASH_SOURCE[0]}")/results.sh"

logs=bin/ci
declare -a steps=() rows=()
declare -A suite_of=() lane_of=() budget_of=() command_of=() parts_of=() seed_of=() running=()
declare -A lacks_pages=() step_of=()
failed=0 unfinished=0 fresh='' deadline='' stream='' work='' current_suite='' total_budget=-
given_seed=${SEED:-}

# suite NAME [MINUTES] begins the steps of a command, with the budget of one run.
suite() {
	current_suite=$1
	[ $# = 1 ] || budget_of[$1]=$(($2 * 60))
}

# step NAME LANE MINUTES [COMMAND...] declares a step, with one command or with the parts that
# follow it. A lane runs one step at a time:
#
#   real    for tests of processes. Go runs two of them at once, and compiles only between packages
#   idle    for work without a real clock. It gets only the processor time that "real" leaves
#   alone   takes both lanes, for tests that have a real clock and need all processors
#
# MINUTES is the budget, in real time beside the other lane, on two cores with a filled build cache.
step() {
	[[ $2 =~ ^(real|idle|alone)$ ]] || die "the step $1 needs the lane real, idle or alone"
	steps+=("$1")
	declare_name "$1" "$2" $(($3 * 60)) "${@:4}"
}

# part NAME COMMAND... adds a command to the last step. It runs even if an earlier one has failed.
# By its name, it runs like a step of its own.
part() {
	local step=${steps[-1]}
	[ $# -gt 1 ] || die "the part $1 needs a name and a command"
	declare_name "$1" "${lane_of[$step]}" "${budget_of[$step]}" "${@:2}"
	parts_of[$step]+=" $1"
	step_of[$1]=$step
}

declare_name() { # NAME LANE SECONDS [COMMAND...]
	[ -z "${suite_of[$1]:-}" ] || die "two steps or parts have the name $1"
	suite_of[$1]=$current_suite
	lane_of[$1]=$2
	budget_of[$1]=$3
	parts_of[$1]=${4:+$1}
	[ $# = 3 ] || command_of[$1]=$(printf '%q ' "${@:4}")
}

# without_pages STEP... lets these steps run in a copy of the tree that lacks the Markdown files. So
# no page can change their results, and a test that begins to read one fails.
without_pages() {
	local step name
	for step; do
		[ -n "${suite_of[$step]:-}" ] || die "without_pages names no step: $step"
		for name in $step ${parts_of[$step]}; do lacks_pages[$name]=1; done
	done
}

die() {
	echo "$*" >&2
	exit 2
}

# once NAME COMMAND... runs a command for the first step that needs it. The others wait for it.
once() (
	exec 9>"$work/$1.lock"
	flock 9
	[ ! -e "$work/$1.done" ] || exit 0
	"${@:2}" 9>&-
	status=$? # a caller's "||" turns -e off
	[ $status = 0 ] || exit $status
	touch "$work/$1.done"
)

# steps_of SUITE prints the names of its steps. A release has those of a change, too.
steps_of() {
	local name
	[ "$1" != release ] || steps_of change
	for name in "${steps[@]}"; do
		if [ "${suite_of[$name]}" = "$1" ]; then echo "$name"; fi
	done
}

# check_budgets refuses a table in which the steps of a lane exceed the budget of their suite.
check_budgets() {
	local suite lane name sum
	for suite in change release nightly; do
		for lane in real idle; do
			sum=0
			for name in $(steps_of $suite); do
				if [[ ${lane_of[$name]} =~ $lane|alone ]]; then sum=$((sum + ${budget_of[$name]})); fi
			done
			[ $sum -le "${budget_of[$suite]}" ] || die "the lane $lane of $suite needs $((sum / 60))" \
				"minutes, which exceeds its budget: shorten a step, or move it to a later suite"
		done
	done
}

# table_line STEP LANE SECONDS BUDGET CPU RESULT marks a slow step, which does not fail: the
# machine may be slow.
table_line() {
	local mark=''
	if [[ $3$4 =~ ^[0-9]+$ ]] && [ "$3" -gt "$4" ]; then mark=' (OVER BUDGET)'; fi
	printf '%-26s %-5s %7s %7s %7s  %s%s\n' "$@" "$mark"
}

# row ID RESULT [SECONDS CPU] adds a line to the table.
row() {
	local name=${1%%.*}
	rows+=("$(table_line "$1" "${lane_of[$name]}" "${3:--}" "${budget_of[$name]}" "${4:--}" "$2")")
}

print_table() {
	echo
	table_line step lane seconds budget cpu result
	[ ${#rows[@]} = 0 ] || printf '%s\n' "${rows[@]}" | sort -sb -k 2,2
	table_line "in all" '' $SECONDS "$total_budget" '' "program $program_hash, at commit ${commit:0:12}"
}

one_package_at_a_time() { export GOFLAGS="${GOFLAGS:-} -p=1 -parallel=2"; }

perform() (
	set -euo pipefail
	case ${lane_of[$1]} in
	real) one_package_at_a_time ;;
	idle) chrt --idle --pid 0 $BASHPID ;;
	esac
	if [ -n "${lacks_pages[$1]:-}" ]; then
		echo "--- in a copy of the tree without its pages: see without_pages in .ci/run"
		once code copy_code
		cd "$work/code"
	fi
	local name began status failures=0
	for name in ${parts_of[$1]:?the step $1 has no command}; do
		began=$SECONDS
		set +e # a "||" would turn -e off in the command, too
		(
			set -e
			eval "${command_of[$name]}"
		)
		status=$?
		set -e
		[ $status = 0 ] || failures=$((failures + 1))
		echo "--- exit status $status after $((SECONDS - began)) s:" \
			".ci/run $name (${command_of[$name]% })"
	done
	[ $failures = 0 ]
)

# begin NAME starts a step in a process group of its own. Its ID is NAME, or NAME.SEED in a search.
begin() {
	local id=$1 name=$1
	if [ "${suite_of[$name]}" = search ]; then
		id=$name.${given_seed:-$SRANDOM}
		seed_of[$id]=${id#*.}
	fi
	: >"$logs/$id.log"
	echo "=== $id begins"
	set -m
	(
		# No "if" and no "||" may enclose this shell or its callers: they would turn -e off in it.
		set +e +m
		trap : TERM # to report the times
		TIMEFORMAT='%0R %0U %0S'
		{ time SEED=${seed_of[$id]:-} perform "$name" >>"$logs/$id.log" 2>&1; } 2>"$work/$id.time"
		echo $? >"$work/$id.status"
	) </dev/null &
	running[$id]=$!
	set +m
	if [ -n "$stream" ]; then
		tail -n +1 -s 0.2 -f --pid="${running[$id]}" "$logs/$id.log" &
		stream=$!
	fi
}

# end_group PID ends all processes of a step. They get some time to remove their mounts and files.
end_group() {
	local turn
	kill -TERM -- "-$1" 2>/dev/null || return 0
	for ((turn = 0; turn < 150; turn++)); do
		kill -0 -- "-$1" 2>/dev/null || return 0
		sleep 0.2
	done
	kill -KILL -- "-$1" 2>/dev/null || true
}

# finish ID [WHY] reports a step that has ended, or ends it for the given reason.
finish() {
	local id=$1 name=${1%%.*} result=${2:-} status=1 real='' user=0 system=0
	end_group "${running[$id]}"
	wait "${running[$id]}" 2>/dev/null || true
	unset "running[$id]"
	[ ! -s "$work/$id.status" ] || status=$(<"$work/$id.status")
	[ ! -s "$work/$id.time" ] || read -r real user system < <(tail -n 1 "$work/$id.time")
	if [ -n "$stream" ]; then
		wait "$stream" || true
	else
		printf '\n=== %s\n' "$id"
		cat "$logs/$id.log"
	fi
	# A test may have failed before its step was ended.
	if [ -n "$result" ] && grep -qE '^ *(--- FAIL|panic: )' "$logs/$id.log"; then result=''; fi
	if [ -n "$result" ]; then
		[ -n "${seed_of[$id]:-}" ] || unfinished=$((unfinished + 1))
	elif [ "$status" = 0 ]; then
		result=passed$(failed_before "$name")
		store_pass "$name" "$real $((user + system))"
	else
		failed=1
		keep_failure "$id"
	fi
	echo "=== $id: $result"
	row "$id" "$result" "$real" $((user + system))
}

# keep_failure ID saves the log of a step where no later pass replaces it, and sets $result.
keep_failure() {
	local name=${1%%.*} kept=$logs/$1.failed repeat=".ci/run ${1%%.*}"
	if [ -n "${seed_of[$1]:-}" ]; then
		mkdir -p "$logs/findings"
		kept=$logs/findings/$1.log
		repeat="SEED=${seed_of[$1]} $repeat"
	fi
	{ echo "At commit ${commit:0:12}: $repeat" && cat "$logs/$1.log"; } >"$kept"
	store_failure "$name" "$kept"
	[ -z "${step_of[$name]:-}" ] || store_failure "${step_of[$name]}" "$kept"
	result="FAILED: see $kept. To repeat: $repeat"
}

# await_step returns when a step has ended, or if none runs.
await_step() {
	local id
	while [ ${#running[@]} != 0 ]; do
		for id in "${!running[@]}"; do
			if ! kill -0 "${running[$id]}" 2>/dev/null; then
				finish "$id"
				return
			elif [ -n "$deadline" ] && [ $SECONDS -ge "$deadline" ]; then
				finish "$id" "unfinished: the time is over"
				return
			fi
		done
		sleep 0.2
	done
}

has_free_lane() { # NAME
	local id
	for id in "${!running[@]}"; do
		[[ ${lane_of[$1]}-${lane_of[${id%%.*}]} =~ real-idle|idle-real ]] || return 1
	done
}

has_time() { [ -z "$deadline" ] || [ $((SECONDS + ${budget_of[$1]})) -lt "$deadline" ]; }

# run_steps NAME... runs each step once. A step begins only if it has the time to end.
run_steps() {
	local name waiting
	while [ $# != 0 ] || [ ${#running[@]} != 0 ]; do
		waiting=()
		for name; do
			if ! has_time "$name"; then
				unfinished=$((unfinished + 1))
				row "$name" "unfinished: the time is too short for it"
			elif has_free_lane "$name"; then
				begin "$name"
			else
				waiting+=("$name")
			fi
		done
		set -- "${waiting[@]}"
		await_step
	done
}

# run_missing NAME... runs the steps that have no stored pass.
run_missing() {
	local name times missing=()
	for name; do
		if [ -z "$fresh" ] && times=$(stored_times "$name"); then
			row "$name" "passed in an earlier run$(failed_before "$name")" "${times% *}" "${times#* }"
		else
			missing+=("$name")
		fi
	done
	run_steps "${missing[@]}"
}

# print_nightly_results fails while the last result of a nightly step is a failure. It runs no step.
print_nightly_results() {
	local name result failures=()
	for name in $(steps_of nightly); do
		result=$(last_result "$name")
		printf '%-18s %s\n' "$name" "$result"
		[[ $result != FAILED* ]] || failures+=("$name")
	done
	[ ${#failures[@]} != 0 ] || return 0
	echo "FAILED. Repair the cause, and then run: .ci/run ${failures[*]}"
	exit 1
}

# search runs rounds with new seeds until the time is over. Each lane takes its rounds in turn, in
# a random order, so that short searches differ.
search() {
	local name queue waiting begun
	given_seed=''
	mapfile -t queue < <(steps_of search | shuf)
	while :; do
		waiting=()
		begun=()
		for name in "${queue[@]}"; do
			if has_time "$name" && has_free_lane "$name"; then
				begin "$name"
				begun+=("$name")
			else
				waiting+=("$name")
			fi
		done
		queue=("${waiting[@]}" "${begun[@]}")
		[ ${#running[@]} != 0 ] || break
		await_step
	done
}

# set_deadline END takes minutes, or a time within the next 24 hours, such as 06:00.
set_deadline() {
	if [[ $1 =~ ^[1-9][0-9]*$ ]]; then
		deadline=$((SECONDS + $1 * 60))
	elif [[ $1 =~ ^([01]?[0-9]|2[0-3]):[0-5][0-9]$ ]]; then
		deadline=$((SECONDS + ($(date -d "$1" +%s) - EPOCHSECONDS + 86400) % 86400))
	else
		die "give the end as minutes or as a time, as in: .ci/run search 30, or .ci/run nightly 06:00"
	fi
}

interrupted() {
	local id
	trap '' INT TERM HUP
	for id in "${!running[@]}"; do finish "$id" interrupted; done
	print_table
	echo "INTERRUPTED"
	exit 130
}

prepare() {
	work=$(mktemp -d)
	chmod 755 "$work" # tests run the programs below it as other users, too
	trap 'rm -rf "$work"' EXIT
	trap interrupted INT TERM HUP
	mkdir -p "$logs"
	find "$logs" -mindepth 1 -maxdepth 1 ! -name findings -mtime +7 -exec rm -rf {} +

	read_inputs
}

report() {
	print_table
	if [ $failed != 0 ]; then
		echo "FAILED. Repair the cause. Make each finding of the search a test with a fixed seed"
		exit 1
	elif ! tree_is_unchanged; then
		echo "FAILED: the tree has changed during the run, so these results are not about it"
		git status --short
		exit 1
	elif [[ ${rows[*]} != *" passed"* ]]; then
		die "No step has ended. Give the run more time"
	elif [ $unfinished != 0 ]; then
		echo "STOPPED: nothing has failed. The next run begins with the $unfinished unfinished steps"
	else
		echo PASSED
	fi
}

# run_named WORD... runs steps and parts by their names, or by the name of their suite.
run_named() {
	local word name found chosen=()
	for word; do
		found=$word
		[ -n "${suite_of[$word]:-}" ] || found=$(steps_of "$word")
		[ -n "$found" ] || die "there is no step \"$word\". To see all: .ci/run list"
		for name in $found; do
			[[ " ${chosen[*]} " == *" $name "* ]] || chosen+=("$name")
		done
	done
	[ ${#chosen[@]} != 1 ] || stream=1
	fresh=1 # an older pass in Go's cache would hide the failure that somebody wants to repeat
	prepare
	run_steps "${chosen[@]}"
}

# shellcheck disable=SC2046 # the names of steps are single words
main() {
	local name
	check_budgets
	if [ "${1:-}" = --fresh ]; then
		fresh=1
		shift
	fi
	[ $# != 0 ] || set -- change

	case $1/$# in
	list/1)
		for name in "${steps[@]}"; do
			printf '%-8s %-18s %-5s %3s minutes %s\n' "${suite_of[$name]}" "$name" \
				"${lane_of[$name]}" $((${budget_of[$name]} / 60)) "${parts_of[$name]#"$name"}"
		done
		return
		;;
	change/1 | release/1)
		total_budget=${budget_of[$1]}
		prepare
		run_missing $(steps_of "$1")
		;;
	nightly/[12])
		[ $# = 1 ] || set_deadline "$2"
		prepare
		run_missing $(oldest_first $(steps_of nightly))
		[ $# = 2 ] || set_deadline 60
		search
		;;
	nightly-results/1)
		prepare
		print_nightly_results
		return
		;;
	search/[12])
		set_deadline "${2:-}"
		prepare
		search
		;;
	*) run_named "$@" ;;
	esac
	report
}
