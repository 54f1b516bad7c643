# shellcheck shell=bash
# Remembers which steps have passed with which inputs: the built program, the step's command, its
# files, and the tools. The commit is no input, so a result outlives each commit that cannot change
# it. All clones of a user share the results. Each step has a folder with these files:
#
#   KEY.passed   the times of a pass with the inputs KEY, and then the tools that it had
#   KEY.failed   the log of a failure with these inputs
#   COMMIT.bad   an empty file for each commit at which the step has failed
#   last         the commit of the newest pass, and the key of the step's own files
#   ended        an empty file with the time at which the step last came to its end
# shellcheck disable=SC2154 # the variables of runner.sh and of .ci/run

results=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/results
saved_passes=.ci/nightly-passes
tree='' commit='' shared_key=''

short_hash() { sha256sum | cut -c 1-24; }

# read_tree INDEX lists each file that git does not ignore in a new index, and prints its hash.
# The usual index does not serve, because git trusts the times and marks in it.
read_tree() {
	local -x GIT_INDEX_FILE=$1
	rm -f "$GIT_INDEX_FILE"
	git read-tree HEAD && git add --all && git write-tree
}

tree_is_unchanged() { [ "$(read_tree "$work/index.now")" = "$tree" ]; }

list_files() { GIT_INDEX_FILE=$work/index git ls-files --stage "$@"; }

# read_inputs builds the program, and reads the inputs that all steps have.
read_inputs() {
	local program
	mkdir -p "$results"
	find "$results" -name '*.*' ! -name '*.bad' -type f -mtime +30 -delete
	# A failure has to outlast the pass of a later bisection.
	find "$results" -name '*.bad' -mtime +365 -delete

	tree=$(read_tree "$work/index")
	commit=$(git rev-parse HEAD)
	program=$(build_program)
	shared_key=$({ cat "$program" && list_files -- "${private_files[@]/#/:!}"; } | short_hash)
	list_tools | sort -u >"$work/tools"
}

keeps_results() { [ "${files_of[$1]}" != - ]; }

# own_key NAME fails if a path of the step matches no file: the step would miss each change there.
own_key() {
	local paths
	read -ra paths <<<"${files_of[$1]}"
	{ echo "${command_of[$1]}" && list_files --error-unmatch -- "${paths[@]}"; } | short_hash
}

result_path() { echo "$results/$1/$({ echo "$shared_key" && own_key "$1"; } | short_hash)"; }

# stored_times NAME prints the times of a pass with today's inputs, or fails. A tool that has been
# added since then changes no result, because each step installs more tools.
stored_times() {
	local file
	keeps_results "$1" || return 1
	file=$(result_path "$1").passed
	[ -s "$file" ] || return 1
	[ -z "$(tail -n +2 "$file" | sort | comm -23 - "$work/tools")" ] || return 1
	head -n 1 "$file"
}

# note_commit NAME notes that a step holds for this commit, unless the tree differs from it.
note_commit() {
	[ "$tree" = "$(git rev-parse "$commit^{tree}")" ] || return 0
	echo "$commit $(own_key "$1")" >"$results/$1/last"
}

store_pass() { # NAME TIMES
	keeps_results "$1" || return 0
	tree_is_unchanged || return 0
	mkdir -p "$results/$1"
	touch "$results/$1/ended"
	{ echo "$2" && list_tools | sort -u; } >"$results/$1/$$.part"
	mv "$results/$1/$$.part" "$(result_path "$1").passed"
	note_commit "$1"
}

store_failure() { # NAME LOG
	keeps_results "$1" || return 0
	mkdir -p "$results/$1"
	touch "$results/$1/ended" "$results/$1/$commit.bad"
	rm -f "$results/$1/last" "$(result_path "$1").passed"
	cp "$2" "$(result_path "$1").failed"
}

# failed_before NAME tells of a flaky step: one that has passed and failed with the same inputs.
failed_before() {
	local log
	keeps_results "$1" || return 0
	log=$(result_path "$1").failed
	[ ! -e "$log" ] || echo ", but has failed before: $log"
}

# known_passes NAME prints the commits at which the step has passed with today's own files: the
# newest one of this machine, and the saved one.
known_passes() {
	local name passed_at key today
	today=$(own_key "$1")
	if [ -s "$results/$1/last" ]; then
		read -r passed_at key <"$results/$1/last"
		[ "$key" != "$today" ] || echo "$passed_at"
	fi
	[ -e $saved_passes ] || return 0
	while read -r name passed_at key; do
		[ "$name $key" = "$1 $today" ] || continue
		# A failure here may be newer than the saved pass of the same commit.
		[ -e "$results/$1/$passed_at.bad" ] || echo "$passed_at"
	done <$saved_passes
}

# newest_pass NAME RANGE... prints the newest commit of a range at which the step has passed with
# today's own files. It fails if there is none, or if the step has failed at a later commit.
newest_pass() {
	local passed_at later
	passed_at=$(git rev-list "${@:2}" | grep -xFf <(known_passes "$1") | sed -n 1p) || return 1

	# A bisection passes at older commits, which repairs nothing.
	for later in $(git rev-list "$passed_at..$commit"); do
		[ ! -e "$results/$1/$later.bad" ] || return 1
	done
	echo "$passed_at"
}

# save_passes NAME... writes the newest pass of each step into the repository. The nightly steps
# take so long that the machine which has run them may be gone before the release.
save_passes() {
	local name passed_at
	echo '# ".ci/run save-passes" writes this file: step, commit, key of its files.' >"$work/passes"
	for name; do
		if passed_at=$(newest_pass "$name" "$commit"); then
			echo "$name $passed_at $(own_key "$name")" >>"$work/passes"
		else
			echo "$name has no pass with its present files"
		fi
	done
	cp "$work/passes" $saved_passes
	echo "Commit $saved_passes, so that a release on another machine finds these passes."
}

# oldest_first NAME... sorts steps by their last end. So a run goes on where the last one has
# stopped, also if a new commit has changed all inputs.
oldest_first() {
	local name
	for name; do
		echo "$(date -r "$results/$name/ended" +%s%N 2>/dev/null || echo 0) $name"
	done | sort -sn -k 1,1 | cut -d ' ' -f 2
}
