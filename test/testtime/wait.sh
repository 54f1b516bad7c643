# shellcheck shell=bash
# Package testtime for shell scripts: the only limit on real time, and the only way to wait.

# How long a script waits for what must happen, in seconds.
export PATIENCE=${PATIENCE:-300}

# eventually COMMAND... repeats a command until it succeeds, and fails after PATIENCE. The command
# runs in this shell, so it can set variables. The pause grows, so that a long wait costs little.
eventually() {
	local wait_began=$SECONDS
	until "$@"; do
		if ((SECONDS - wait_began >= PATIENCE)); then
			echo "gave up on \"$*\"${last_output:+: $last_output}" >&2
			return 1
		elif ((SECONDS - wait_began < 3)); then
			sleep 0.03
		else
			sleep "${LONGEST_PAUSE:-0.5}"
		fi
	done
	last_output=""
}

# quietly COMMAND... runs a command in a subshell. Only a wait that gives up shows its output.
quietly() { last_output=$("$@" 2>&1); }
