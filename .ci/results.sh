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
#   LINE.loaded  an empty file for each line of .ci/nightly-passes that this machine has read
# shellcheck disable=SC2154 # the variables of runner.sh and of .ci/run

results=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/results
saved_passes=.ci/nightly-passes # see passes.sh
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

# The saved passes are no input. Otherwise their commit would cancel some of them.
list_files() { GIT_INDEX_FILE=$work/index git ls-files --stage "$@" ":!$saved_passes"; }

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

tree_is_committed() { [ "$tree" = "$(git rev-parse "$commit^{tree}")" ]; }

# note_commit NAME notes that a step holds for this commit, unless the tree differs from it.
note_commit() {
	tree_is_committed || return 0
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

# newest_pass NAME RANGE... prints the commit of the step's newest pass. It fails unless that commit
# is in the range, and the step's own files are the same today.
newest_pass() {
	local passed_at key later
	[ -s "$results/$1/last" ] || return 1
	read -r passed_at key <"$results/$1/last"
	[ "$key" = "$(own_key "$1")" ] || return 1
	git rev-list "${@:2}" | grep -x "$passed_at" || return 1

	# A bisection passes at older commits, which repairs nothing.
	for later in $(git rev-list "$passed_at..$commit"); do
		[ ! -e "$results/$1/$later.bad" ] || return 1
	done

	# The commit of a failure may have left the branch in a rebase.
	for later in "$results/$1"/*.bad; do
		if is_before "$passed_at" "$(basename "$later" .bad)"; then return 1; fi
	done
}

is_ancestor() { git merge-base --is-ancestor "$1" "$2" 2>/dev/null; }
is_before() { [ "$1" != "$2" ] && is_ancestor "$1" "$2"; }

# oldest_first NAME... sorts steps by their last end. So a run goes on where the last one has
# stopped, also if a new commit has changed all inputs.
oldest_first() {
	local name
	for name; do
		echo "$(date -r "$results/$name/ended" +%s%N 2>/dev/null || echo 0) $name"
	done | sort -sn -k 1,1 | cut -d ' ' -f 2
}
