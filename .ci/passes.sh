# shellcheck shell=bash
# Carries the results of the nightly steps to other machines, in a file of the repository. These
# steps take so long that the machine which has run them may be gone before the release.
# A line of the file has one of two forms:
#
#   STEP COMMIT KEY      the step has passed at this commit. KEY is the key of its own files
#   STEP COMMIT failed   the step has failed at this commit, and has no pass that counts
# shellcheck disable=SC2154 # the variables of runner.sh and results.sh

# load_passes adds the saved results to those of this machine. It takes each line only once, so
# that a later failure here cancels a saved pass for good.
load_passes() {
	local name at key
	[ -e "$saved_passes" ] || return 0
	while read -r name at key; do
		mkdir -p "$results/$name"
		[ -e "$results/$name/$at-$key.loaded" ] || load_result "$results/$name" "$at" "$key"
		touch "$results/$name/$at-$key.loaded"
	done < <(grep '^[a-z]' "$saved_passes")
}

load_result() { # FOLDER COMMIT KEY
	if [ "$3" = failed ]; then
		touch "$1/$2.bad"
		has_passed_after "$1" "$2" || rm -f "$1/last" "$1"/*.passed
	elif [ -e "$1/$2.bad" ]; then
		return 0 # this machine's failure at the same commit may be the newer result
	elif [ -s "$1/last" ] && is_ancestor "$2" "$(cut -d ' ' -f 1 "$1/last")"; then
		return 0 # this machine has a newer pass
	else
		echo "$2 $3" >"$1/last"
	fi
}

has_passed_after() { # FOLDER COMMIT
	[ -s "$1/last" ] && is_before "$2" "$(cut -d ' ' -f 1 "$1/last")"
}

# list_failures NAME prints a line for each failure of the step. It does not look at the branch,
# because a rebase takes a commit off the branch, and repairs nothing.
list_failures() {
	local file
	for file in "$results/$1"/*.bad; do
		if [ -e "$file" ]; then echo "$1 $(basename "$file" .bad) failed"; fi
	done
}

save_passes() { # NAME...
	local name at
	tree_is_committed || die 'commit or remove the changes that "git status" shows'
	echo '# ".ci/run save-passes" writes this file. passes.sh explains it.' >"$work/passes"
	for name; do
		if at=$(newest_pass "$name" "$commit"); then
			echo "$name $at $(own_key "$name")" >>"$work/passes"
			continue
		fi
		list_failures "$name" >>"$work/passes"
		echo "$name needs a run: it has not passed with its present files, or has failed since"
	done
	cp "$work/passes" "$saved_passes"
	echo "Commit $saved_passes before the next run: a pass with uncommitted changes is not saved."
}
