# shellcheck shell=bash
# For scripts that source this file: installs Debian packages, and skips tests that a machine cannot run.

# need PACKAGE...: installs missing Debian packages. It fails if that is not possible.
need() (
	dpkg -s "$@" >/dev/null 2>&1 && return
	[ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || return 1
	exec 9>/run/cairn-apt.lock && flock 9 # steps of .ci/run may install at the same time
	local install=(apt-get -o DPkg::Lock::Timeout=300 install -qq -y --no-install-recommends "$@")
	DEBIAN_FRONTEND=noninteractive "${install[@]}" >/dev/null 2>&1 && return
	apt-get -qq update >/dev/null 2>&1 # a new machine has no list of packages, or an old one
	DEBIAN_FRONTEND=noninteractive "${install[@]}" >/dev/null
)

# skip WHAT: WHY: reports a skipped test. If CI is set, as in .ci/run, a skipped test is an error.
skip() {
	echo "SKIP $*"
	[ -z "${CI:-}" ] || {
		echo "FAIL: CI is set, so nothing may be skipped" >&2
		exit 1
	}
}
