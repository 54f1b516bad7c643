#!/usr/bin/env bash
# Tests the image and the chart under real kubelets, in a Kubernetes that kubeadm has set up on
# cairn. It needs root, cgroup v2 and micromamba, but no registry.
#
#   test/e2e/kubelet/run.sh [PART...]    runs some files of parts/, or all of them
#
#   DIST=DIR      takes the packages of an earlier "make dist", and builds none
#   LOGS=DIR      gets the logs of parts, kubelets and pods. The default is bin/kubelet
#   PATIENCE=N    is the number of seconds for which a check waits
#
# The line "# Needs:" of a part says what the lab prepares for it:
#
#   dns        names of services, for pods
#   previous   the image and the chart of the latest release
#   etcd       images with a real etcd
#   unmoved    a second lab, whose Kubernetes runs on etcd. Its logs are in LOGS/unmoved
#   alone      no other part runs meanwhile. Other parts run side by side
#   machines   n2 and n3, which wait for "kubeadm join". Such a part runs alone, and last
#
# The machines are namespaces without a route to the outside, and their files are in memory. The
# kernel removes all of that when the lab's first process ends.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
cd "$here/../../.."
# shellcheck source=/dev/null
. test/e2e/packages.sh

parts=()
for part; do parts+=("$here/parts/$part.sh"); done
[ $# != 0 ] || parts=("$here"/parts/*.sh)
needs=$(grep -h '^# Needs:' "${parts[@]}") || {
	echo "the parts are: $(basename -s .sh "$here"/parts/*.sh | xargs)" >&2
	exit 2
}
cgroups=$(findmnt -n -t cgroup2 -o TARGET | head -n 1) || true
if [ "$(id -u)" != 0 ] || [ -z "$cgroups" ] || ! need curl iproute2 jq nftables; then
	skip "the kubelets: they need root, cgroup v2, curl, iproute2, jq and nftables"
	exit
fi

work=$(mktemp -d /tmp/cairn-kubelet.XXXXXX) # the machines have their own /root, /run and /var/lib
group=$cgroups$(sed -n 's/^0:://p' /proc/self/cgroup)/cairn-kubelet-$$
clean_up() {
	trap '' INT TERM HUP
	if [ -d "$group" ]; then
		echo 1 >"$group/cgroup.kill"
		while grep -q 'populated 1' "$group/cgroup.events"; do sleep 0.1; done
		find "$group" -depth -type d -delete
	fi
	rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' INT TERM HUP

# shellcheck source=tools.sh
. "$here/tools.sh"
install_tools
add_packages
[[ $needs != *previous* ]] || add_previous_release
[[ $needs != *etcd* ]] || add_etcds

# run_lab NAME LOGS PART...
run_lab() {
	[ $# -gt 2 ] || return 0
	mkdir -p "$2" "$group/$1"
	rm -rf "$2"/n[123]
	(
		echo $BASHPID >"$group/$1/cgroup.procs"
		# The two signals end the lab even if SIGKILL has ended this script.
		exec env -i LAB="$work/$1" LOGS="$2" PATIENCE="${PATIENCE:-}" \
			NEEDS="$(grep -h '^# Needs:' "${@:3}")" \
			PATH=/usr/sbin:/usr/bin:/sbin:/bin setpriv --pdeathsig KILL \
			unshare --net --mount --pid --cgroup --kill-child --mount-proc \
			"$here/lab.sh" "$work" "$tools" "$KUBERNETES" "${@:3}"
	) &
	wait $! || status=$?
}

LOGS=$(realpath -m "${LOGS:-bin/kubelet}")
mapfile -t on_cairn < <(grep -L '^# Needs:.*unmoved' "${parts[@]}")
mapfile -t on_etcd < <(grep -l '^# Needs:.*unmoved' "${parts[@]}")
status=0
run_lab lab "$LOGS" "${on_cairn[@]}"
run_lab unmoved "$LOGS/unmoved" "${on_etcd[@]}"
[ $status = 0 ]
