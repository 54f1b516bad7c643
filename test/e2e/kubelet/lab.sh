#!/usr/bin/env bash
# Usage: lab.sh WORK TOOLS KUBERNETES PART...
# Process 1 of the lab, which run.sh starts in new namespaces. It connects the machines (10.9.0.N)
# by a bridge, sets Kubernetes up on n1, and runs the parts.
set -euo pipefail
[ $$ = 1 ] || exit 2
here=$(dirname "$0")
# shellcheck source=lib.sh
. "$here/lib.sh"

# The root file system becomes read-only. LAB is in memory.
mkdir "$LAB"
mount -t tmpfs lab "$LAB"
mount -t tmpfs lab /run
mkdir "$LAB"/{packages,tools,kubernetes,logs,tmp}
mount --bind -o ro "$1/packages" "$LAB/packages"
mount --bind -o ro "$2" "$LAB/tools"
mount --bind -o ro "$3" "$LAB/kubernetes"
mount --bind "$LOGS" "$LAB/logs"
shift 3
mount -o remount,bind,ro /
mount -t sysfs -o ro sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup # it shows only the subtree of the lab
export PATH=$LAB/packages/bin:$LAB/tools/bin:$LAB/kubernetes:$PATH
export HOME=$LAB/tmp TMPDIR=$LAB/tmp KUBECONFIG=$LAB/n1/etc/kubernetes/admin.conf

ip link set lo up
ip link add lab up type bridge
ip address add 10.9.0.254/24 dev lab
ip route add 10.96.0.0/12 via 10.9.0.1 # the services
echo 1 >/proc/sys/net/ipv4/ip_forward  # of this network namespace

# start_machine N
start_machine() {
	ip netns add "n$1"
	ip link add "n$1" master lab up type veth peer eth0 netns "n$1"
	ip route add "10.244.$1.0/24" via "10.9.0.$1"
	mkdir -p "/sys/fs/cgroup/n$1" "$LAB/n$1" "$LAB/logs/n$1"
	(
		echo $BASHPID >"/sys/fs/cgroup/n$1/cgroup.procs"
		exec nsenter --net="/run/netns/n$1" \
			unshare --mount --pid --uts --ipc --cgroup --kill-child --mount-proc \
			"$here/machine.sh" "$1"
	) >"$LAB/logs/n$1/machine.log" 2>&1 &
	echo $! >"$LAB/n$1/pid"
	eventually quietly test -e "$LAB/n$1/ready" || fail "n$1: $(cat "$LAB/logs/n$1/machine.log")"
}

# run_part FILE: no part may take more than half an hour.
run_part() {
	local name
	name=$(basename "$1" .sh)
	PART=$name timeout 30m "$1" 2>&1 | tee "$LAB/logs/$name.log" | sed -u "s/^/$name: /" ||
		echo "$name" >>"$LAB/failed"
}

start_machine 1
"$here/init.sh" >"$LAB/logs/init.log" 2>&1 || fail "kubeadm init: $(tail -n 40 "$LAB/logs/init.log")"
echo "Kubernetes runs after $SECONDS s"

together=() alone=() last=() running=()
for part; do
	case $(grep '^# Needs:' "$part") in
	*machines*) last+=("$part") ;;
	*alone*) alone+=("$part") ;;
	*) together+=("$part") ;;
	esac
done
for part in "${together[@]}"; do
	run_part "$part" &
	running+=($!)
done
for pid in "${running[@]}"; do wait "$pid"; done
for part in "${alone[@]}"; do run_part "$part"; done
if [ ${#last[@]} != 0 ]; then
	start_machine 2
	start_machine 3
fi
for part in "${last[@]}"; do run_part "$part"; done
[ ! -e "$LAB/failed" ] || fail "after $SECONDS s: $(xargs <"$LAB/failed"). The logs are in $LOGS"
echo "PASS: all parts, after $SECONDS s"
