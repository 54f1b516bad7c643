#!/usr/bin/env bash
# Usage: machine.sh N
# Process 1 of the machine nN. It runs containerd, kube-proxy, and a kubelet that waits for kubeadm.
set -euo pipefail
[ $$ = 1 ] || exit 2
n=$1 disk=$LAB/n$1
export HOME=/root
hostname "n$n"

mkdir -p "$disk"/{lib,etc,work}
for dir in /run /opt /usr/libexec /root; do mount -t tmpfs machine $dir; done
mount --bind "$disk/lib" /var/lib
mount --bind "$LAB/logs/n$n" /var/log
mount -t overlay machine -o "lowerdir=/etc,upperdir=$disk/etc,workdir=$disk/work" /etc
rm -f /etc/resolv.conf /etc/hosts
echo 'nameserver 10.9.0.254' >/etc/resolv.conf
printf '127.0.0.1 localhost\n10.9.0.%s n%s\n' "$n" "$n" >/etc/hosts
mount -t sysfs -o ro sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mkdir /sys/fs/cgroup/init
echo 1 >/sys/fs/cgroup/init/cgroup.procs

# The settings of the real machine are read-only; those in /proc/sys/net belong to this namespace.
# The kubelet demands six values, so files with these values cover the real ones.
mount --bind /proc/sys/net /proc/sys/net
mount --rbind /proc/sys /proc/sys
mount -o remount,bind,ro /proc/sys
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
	kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
	file=$(mktemp -p /run)
	echo "${setting#*=}" >"$file"
	mount --bind "$file" "/proc/sys/${setting%=*}"
done
[ ! -e /dev/kmsg ] || mount --bind /dev/null /dev/kmsg
mount --make-rshared /

ip link set lo up
ip address add "10.9.0.$n/24" dev eth0
ip link set eth0 up
ip route add default via 10.9.0.254
echo 1 >/proc/sys/net/ipv4/ip_forward

mkdir -p /etc/cni/net.d /etc/kubernetes/{manifests,patches}
# The patch of docs/guide/control-plane.md.
[[ $NEEDS == *unmoved* ]] || cat >/etc/kubernetes/patches/etcd+strategic.yaml <<END
spec:
  containers:
    - name: etcd
      securityContext: {runAsUser: 0, runAsGroup: 0}
END
# A bridge for the pods would need the kernel module br_netfilter. ptp does not.
cat >/etc/cni/net.d/10-lab.conflist <<END
{"cniVersion": "1.0.0", "name": "lab", "plugins": [{"type": "ptp", "ipam": {"type": "host-local",
"dataDir": "/run/cni", "subnet": "10.244.$n.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
# The cgroup of the lab has no controllers, so limits on resources have no effect.
cat >/run/containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "$(<"$LAB/tools/pause-image")"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni.bin_dir = "$LAB/tools/debian/usr/lib/cni"
END
containerd --config /run/containerd.toml >/var/log/containerd.log 2>&1 &
until ctr version >/dev/null 2>&1; do sleep 0.3; done
for file in "$LAB"/{tools,packages}/images/*.tar; do ctr -n k8s.io images import "$file"; done
image=$(ctr -n k8s.io images ls -q | grep '^docker.io/.*cairn:')
ctr -n k8s.io images tag "$image" "registry.test/cairn:${image##*:}" \
	"registry.test/etcd:$(<"$LAB/packages/etcd-tag")"

(
	until [ -f /etc/kubernetes/admin.conf ]; do sleep 1; done
	# The settings of conntrack are those of the real machine, so kube-proxy must leave them alone.
	exec kube-proxy --kubeconfig /etc/kubernetes/admin.conf --proxy-mode nftables \
		--cluster-cidr 10.244.0.0/16 --oom-score-adj 0 --conntrack-max-per-core 0 \
		--conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
) >/var/log/kube-proxy.log 2>&1 &
touch "$disk/ready"

# As kubeadm's unit of systemd does.
while sleep 1; do
	if [ -f /var/lib/kubelet/config.yaml ] && [ -f /var/lib/kubelet/kubeadm-flags.env ]; then
		# shellcheck source=/dev/null
		. /var/lib/kubelet/kubeadm-flags.env
		# shellcheck disable=SC2086 # a list of words
		kubelet --config /var/lib/kubelet/config.yaml --kubeconfig /etc/kubernetes/kubelet.conf \
			--bootstrap-kubeconfig /etc/kubernetes/bootstrap-kubelet.conf $KUBELET_KUBEADM_ARGS \
			>>/var/log/kubelet.log 2>&1 || true
	fi
done
