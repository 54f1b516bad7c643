# shellcheck shell=bash
# Remembers which steps have passed with which inputs: all files that the step gets, the built
# program, the step's commands, and the tools. No input is listed by hand, so none can be forgotten.
# All clones of a user share the results. Each step has a folder with these files:
#
#   KEY.passed   the times of a pass with the inputs KEY, and then the tools that it had
#   KEY.failed   the log of a failure with these inputs
#   ended        the result of the step's last run, the program that it has tested, and the commit.
#                This file does not expire, because a failure holds until the step passes again
# shellcheck disable=SC2154 # the variables of runner.sh and of .ci/run

results=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/results
tree='' code='' commit='' program_hash=''

short_hash() { sha256sum | cut -c 1-24; }

# read_tree INDEX lists each file that git does not ignore in a new index, and prints its hash.
# The usual index does not serve, because git trusts the times and marks in it.
read_tree() {
	local -x GIT_INDEX_FILE=$1
	rm -f "$GIT_INDEX_FILE"
	git read-tree HEAD && git add --all && git write-tree
}

tree_is_unchanged() { [ "$(read_tree "$work/index.now")" = "$tree" ]; }

# read_code prints the hash of the tree without its pages.
read_code() {
	local -x GIT_INDEX_FILE=$work/index.code
	git read-tree "$tree"
	git ls-files -z '*.md' | git update-index -z --force-remove --stdin
	git write-tree
}

# copy_code writes exactly the files of $code. The copy shares the history of git, and bin.
copy_code() {
	GIT_INDEX_FILE=$work/index.code git checkout-index --all --prefix="$work/code/"
	echo "gitdir: $(git rev-parse --absolute-git-dir)" >"$work/code/.git"
	ln -s "$PWD/bin" "$work/code/bin"
}

# read_inputs builds the program, and reads the inputs that all steps have.
read_inputs() {
	local program
	mkdir -p "$results"
	find "$results" -type f ! -name ended -mtime +30 -delete

	tree=$(read_tree "$work/index")
	code=$(read_code)
	commit=$(git rev-parse HEAD)
	program=$(build_program)
	program_hash=$(sha256sum <"$program" | cut -c 1-12)
	list_tools | sort -u >"$work/tools"
}

# A round of the search has a new seed each time.
keeps_results() { [ "${suite_of[$1]}" != search ]; }

result_path() {
	local name inputs=$tree
	[ -z "${lacks_pages[$1]:-}" ] || inputs=$code
	for name in ${parts_of[$1]}; do inputs+=" ${command_of[$name]}"; done
	echo "$results/$1/$(echo "$program_hash $inputs" | short_hash)"
}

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

# note_end NAME RESULT replaces the last result of a step.
note_end() {
	mkdir -p "$results/$1"
	echo "$2 $program_hash ${commit:0:12}" >"$results/$1/ended"
}

store_pass() { # NAME TIMES
	tree_is_unchanged || return 0
	note_end "$1" passed
	keeps_results "$1" || return 0
	{ echo "$2" && list_tools | sort -u; } >"$results/$1/$$.part"
	mv "$results/$1/$$.part" "$(result_path "$1").passed"
}

store_failure() { # NAME LOG
	note_end "$1" FAILED
	keeps_results "$1" || return 0
	rm -f "$(result_path "$1").passed"
	cp "$2" "$(result_path "$1").failed"
}

# failed_before NAME tells of a flaky step: one that has passed and failed with the same inputs.
failed_before() {
	local log
	keeps_results "$1" || return 0
	log=$(result_path "$1").failed
	[ ! -e "$log" ] || echo ", but has failed before: $log"
}

# last_result NAME prints how the last run of a step has ended on this machine, and what it tested.
last_result() {
	local ended=$results/$1/ended today result program at which=another
	if keeps_results "$1" && today=$(result_path "$1") && [ -e "$today.failed" ] &&
		[ ! -e "$today.passed" ]; then
		# A later pass with other inputs, as in a bisection, repairs nothing.
		echo "FAILED with this program $program_hash: see $today.failed"
	elif [ -s "$ended" ]; then
		read -r result program at <"$ended"
		[ "$program" != "$program_hash" ] || which=this
		echo "$result with $which program $program, at commit $at," \
			"on $(date -r "$ended" +%F)$(failed_before "$1")"
	else
		echo "not run"
	fi
}

# oldest_first NAME... sorts steps by their last end. So a run goes on where the last one has
# stopped, also if a new commit has changed all inputs.
oldest_first() {
	local name
	for name; do
		echo "$(date -r "$results/$name/ended" +%s%N 2>/dev/null || echo 0) $name"
	done | sort -sn -k 1,1 | cut -d ' ' -f 2
}
