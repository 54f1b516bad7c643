# shellcheck shell=bash
# Runs steps side by side, goes on after a failure, and remembers what has passed on which tree.
# .ci/run declares the steps, and runner_test.sh tests this file with fake ones.

lanes=${LANES:-2} # how many steps run at once
results=bin/ci    # git ignores it, so a new clone has no results
declare -a steps=() rows=()
declare -A job_of=() when_of=() command_of=() least_of=() seed_of=() running=()
failed=0 resume='' deadline='' stream='' state='' logs='' work=''

# step JOB NAME WHEN COMMAND... declares a step. WHEN is one of:
#
#   always   the plain run and "all" have it
#   plain    only the plain run has it, because "all" has a larger step with the same tests
#   all      only "all" has it
#   named    it runs only by its name
#   quiet    the same, and also by the name of its job. No other step runs beside it
#   SECONDS  it is a round of the search, reads $SEED, and needs about so much time
step() {
	[ -z "${job_of[$2]:-}" ] || die "two steps have the name $2"
	steps+=("$2")
	job_of[$2]=$1 when_of[$2]=$3
	[[ $3 != [0-9]* ]] || when_of[$2]=search least_of[$2]=$3
	printf -v "command_of[$2]" '%q ' "${@:4}"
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
	touch "$work/$1.done"
)

# steps_of WHEN [JOB] prints the names of the steps. WHEN is a regular expression.
steps_of() {
	local name
	for name in "${steps[@]}"; do
		if [[ ${when_of[$name]} =~ ^($1)$ && ${2:-${job_of[$name]}} == "${job_of[$name]}" ]]; then
			echo "$name"
		fi
	done
}

# expand WORD prints the steps that a word of the command line stands for.
expand() {
	case $1 in
	plain) steps_of 'always|plain' ;;
	all) steps_of 'always|all' ;;
	*) if [ -n "${job_of[$1]:-}" ]; then echo "$1"; else steps_of 'always|all|quiet' "$1"; fi ;;
	esac
}

# tree_state names all that decides a result: the commit, each file that git does not ignore, and
# Go with its flags. It uses a new index, because git trusts the times and marks in the usual one.
tree_state() {
	local -x GIT_INDEX_FILE=$work/index.$BASHPID
	local tree
	rm -f "$GIT_INDEX_FILE"
	git read-tree HEAD && git add --all && tree=$(git write-tree) || return
	echo "$(git rev-parse --short=12 HEAD)-$({ echo "$tree" &&
		go env GOVERSION GOOS GOARCH GOFLAGS GOEXPERIMENT; } | sha256sum | cut -c 1-16)"
}

# row ID RESULT [SECONDS CPU] adds a line to the table.
row() {
	rows+=("$(printf '%-8s %-26s %7s %7s  %s' "${job_of[${1%%.*}]}" "$1" "${3:--}" "${4:--}" "$2")")
}

perform() (
	set -euo pipefail
	eval "${command_of[$1]}"
)

# begin ID starts a step in a process group of its own. ID is its name, or NAME.SEED in a search.
begin() {
	local id=$1 name=${1%%.*}
	rm -f "$logs/$id.passed"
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
	local id=$1 result=${2:-} status=1 real='' user=0 system=0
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
	if [ -z "$result" ] && [ "$status" = 0 ]; then
		result=passed$(failed_before "$id")
		if [ -z "${seed_of[$id]:-}" ] && [ "$(tree_state)" = "$state" ]; then
			echo "$real $((user + system))" >"$logs/$id.passed"
		fi
	elif [ -z "$result" ]; then
		failed=1
		keep_failure "$id"
	fi
	echo "=== $id: $result"
	row "$id" "$result" "$real" $((user + system))
}

# failed_before ID tells of a flaky step: one that has passed and failed on the same tree.
failed_before() { [ ! -e "$logs/$1.failed" ] || echo ", but has failed before: $logs/$1.failed"; }

# keep_failure ID saves the log of a step where no later run replaces it, and sets $result.
keep_failure() {
	local kept=$logs/$1.failed repeat=".ci/run ${1%%.*}"
	if [ -n "${seed_of[$1]:-}" ]; then
		mkdir -p "$results/findings"
		kept=$results/findings/$1.log repeat="SEED=${seed_of[$1]} $repeat"
	fi
	{ echo "At commit ${state%-*}: $repeat" && cat "$logs/$1.log"; } >>"$kept"
	result="FAILED: see $kept. To repeat: $repeat"
}

# wait_for N returns when at most N steps run.
wait_for() {
	local id
	while [ ${#running[@]} -gt "$1" ]; do
		sleep 0.2
		for id in "${!running[@]}"; do
			if ! kill -0 "${running[$id]}" 2>/dev/null; then
				finish "$id"
			elif [ -n "$deadline" ] && [ $SECONDS -ge "$deadline" ]; then
				finish "$id" "unfinished: the time is over"
			fi
		done
	done
}

print_table() {
	printf '\n%-8s %-26s %7s %7s  %s\n' job step seconds cpu result
	[ ${#rows[@]} = 0 ] || printf '%s\n' "${rows[@]}" | sort -s -k 1,1
	printf '%-35s %7s\n' "in all, at commit ${state%-*}" $SECONDS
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
	trap 'rm -rf "$work"' EXIT
	trap interrupted INT TERM HUP
	state=$(tree_state)
	logs=$results/$state
	mkdir -p "$logs"
	touch "$logs"
	find "$results" -mindepth 1 -maxdepth 1 ! -name findings -mtime +7 -exec rm -rf {} +
}

# gate WORD... runs each step that the words stand for, once.
gate() {
	local word name id real cpu chosen=() found=()
	for word; do
		mapfile -t found < <(expand "$word")
		[ ${#found[@]} != 0 ] || die "there is no job or step \"$word\". To see all: .ci/run list"
		for name in "${found[@]}"; do
			[[ " ${chosen[*]} " == *" $name "* ]] || chosen+=("$name")
		done
	done
	[ ${#chosen[@]} != 1 ] || stream=1
	prepare
	for name in "${chosen[@]}"; do
		id=$name
		if [ "${when_of[$name]}" = search ]; then
			id=$name.${SEED:-$SRANDOM}
			seed_of[$id]=${id#*.}
		elif [ -n "$resume" ] && [ -s "$logs/$id.passed" ]; then
			read -r real cpu <"$logs/$id.passed"
			row "$id" "passed in an earlier run$(failed_before "$id")" "$real" "$cpu"
			continue
		fi
		if [ "${when_of[$name]}" = quiet ]; then wait_for 0; else wait_for $((lanes - 1)); fi
		begin "$id"
		if [ "${when_of[$name]}" = quiet ]; then wait_for 0; fi
	done
	wait_for 0
	print_table
	if [ "$(tree_state)" != "$state" ]; then
		echo "FAILED: the tree has changed during the run, so these results are not about it"
		git status --short
		exit 1
	fi
	[ $failed = 0 ] || { echo "FAILED. To run only what has not passed: .ci/run --resume $*" && exit 1; }
	echo PASSED
}

# search SECONDS runs rounds with new seeds until the time is over. One lane repeats the first round
# that is declared. The other lanes take the other rounds in turn, in a random order, so that short
# searches differ. A round begins only if it has the time to end.
search() {
	local name id first queue=() others=()
	mapfile -t others < <(steps_of search)
	first=${others[0]} others=("${others[@]:1}")
	prepare
	deadline=$((SECONDS + $1))
	while :; do
		wait_for $((lanes - 1))
		name=$first
		if [[ " ${!running[*]}" == *" $first."* ]] || ! fits "$first"; then
			[ ${#queue[@]} != 0 ] || mapfile -t queue < <(shuf -e "${others[@]}")
			name=''
			for id in "${queue[@]}" "${others[@]}" "$first"; do
				queue=("${queue[@]:1}")
				if fits "$id"; then name=$id && break; fi
			done
		fi
		[ -n "$name" ] || break
		id=$name.$SRANDOM
		seed_of[$id]=${id#*.}
		begin "$id"
	done
	wait_for 0
	print_table
	[ $failed = 0 ] || { echo "FAILED. Make each finding a test with a fixed seed" && exit 1; }
	[[ ${rows[*]} == *" passed"* ]] || die "No round has ended. Give the search more time"
	echo "PASSED: the rounds that have ended have found nothing"
}

fits() { [ $((SECONDS + ${least_of[$1]})) -lt "$deadline" ]; }

main() {
	local name
	if [ "${1:-}" = --resume ]; then resume=1 && shift; fi
	[[ $lanes =~ ^[1-9][0-9]*$ ]] || die "LANES must be a number from 1 on"
	case ${1:-} in
	list)
		for name in "${steps[@]}"; do
			printf '%-8s %-18s %s\n' "${job_of[$name]}" "$name" "${when_of[$name]}"
		done | sort -s -k 1,1
		;;
	search)
		[[ $# = 2 && $2 =~ ^([1-9][0-9]*)(s?)$ ]] || die "give the minutes, as in: .ci/run search 30"
		if [ -n "${BASH_REMATCH[2]}" ]; then search "${BASH_REMATCH[1]}"; else search $(($2 * 60)); fi
		;;
	"") gate plain ;;
	*) gate "$@" ;;
	esac
}
