#!/usr/bin/env bash
# Runs the commands that the guides print for Docker (with Podman), systemd (in a container with Debian) and kubeadm. It needs root.
# Everything happens in namespaces of its own, without a way to the network.
#
# guides_job.sh prepares the first three arguments.
#
#   test/e2e/dist/guides.sh dist TOOLS debian.tar [image] [bitnami] [package] [unit] [programs] [secure] [application] [kubernetes]
set -euo pipefail
[ $$ = 1 ] || exec unshare --net --mount --pid --kill-child --mount-proc "$0" "$@"
module=$(realpath "$(dirname "$0")/../../..")
packages=$(realpath "$1") tools=$(realpath "$2") debian=$(realpath "$3")
shift 3
for d in /run /var/lib /var/tmp; do mount -t tmpfs guides $d; done
mkdir /run/{bin,upper,work}
mount -t overlay guides -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc
mkdir -p /etc/containers /etc/kubernetes/patches
cp "$tools/etc/containers/policy.json" /etc/containers
cat >/etc/containers/containers.conf <<EOF
[containers]
default_ulimits = []
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
helper_binaries_dir = ["$tools/lib/podman"]
EOF
ln -s "$tools/bin/podman" /run/bin/docker
export PATH=/run/bin:$tools/bin:$PATH PODMAN_IGNORE_CGROUPSV1_WARNING=1
export CONTAINERS_CONF=/etc/containers/containers.conf
unset {http,https}_proxy {HTTP,HTTPS}_PROXY
ip link set lo up
trap 'podman rm -af -t 0 >/dev/null' EXIT
trap 'echo "FAIL: line $LINENO" >&2; podman logs -l --tail 20' ERR
set -E
cd "$packages"
version=$(podman load -q -i cairn-*-image-amd64.tar | sed -n 's/.*:v/v/p')
etcd_tag=$(podman inspect "cairn:$version" | jq -r '.[0].Labels["io.github.cairn-kv.etcd-tag"]')

# printed GUIDE TEXT: prints the first block of commands with the text, without the indentation of a list.
printed() {
	awk -v text="$2" '/^ *```/ { if (inside && !output && index(block, text)) { printf "%s", block; found = 1; exit }
		inside = !inside; output = /```text/; start = index($0, "`"); block = ""; next }
		{ block = block substr($0, start) "\n" } END { exit !found }' "$module/docs/guide/$1.md" |
		sed "s/ETCD_TAG/$etcd_tag/; s/VERSION/$version/; s/REGISTRY/registry.test/"
}

. "$module/test/testtime/wait.sh"

image() {
	printed install 'docker load' | bash -ex
	curl -fsS -m 10 127.0.0.1:2379/health
	podman rm -f cairn
	printed install 'docker load' | grep 'docker run' | bash -ex
	[ "$(podman exec cairn etcdctl get greeting --print-value-only)" = hello ]
}

# A real etcd leaves data and a password in Bitnami's layout. Then only the image changes.
bitnami() {
	local mount service=(-d --name etcd --network none -e ETCD_ROOT_PASSWORD=secret)
	podman image exists debian || podman import -q "$debian" debian
	podman run "${service[@]}" -v old:/bitnami/etcd:U --user 1001 debian etcd --data-dir /bitnami/etcd/data
	eventually quietly podman exec etcd etcdctl put greeting hello
	podman exec etcd sh -ec 'etcdctl user add root:secret; etcdctl auth enable'
	podman exec etcd etcdctl --user root:secret snapshot save /bitnami/etcd/backup.db
	for _ in take-over restart; do
		replace_container -v old:/bitnami/etcd
		[ "$(as_root get greeting --print-value-only)" = hello ]
	done
	for mount in a:/bitnami b:/bitnami/etcd c:/bitnami/etcd/data; do # new volumes
		replace_container -v $mount
		as_root put greeting "$mount"
		replace_container -v $mount
		[ "$(as_root get greeting --print-value-only)" = $mount ]
	done
	replace_container # without a volume
	install -d -o 1234 /run/other-user
	replace_container --user 1234 -v /run/other-user:/bitnami/etcd
	[ -d /run/other-user/data/member ]

	local restoring=(-v new:/bitnami/etcd -v old:/backups -e ETCD_START_FROM_SNAPSHOT=yes) advice
	advice=$(podman run --rm --network none "${restoring[@]}" "cairn:$version" 2>&1 || true)
	advice=$(grep -om 1 'cairn restore FILE [-a-z /]*' <<<"$advice")
	# shellcheck disable=SC2086 # a list of words
	podman run --rm --network none "${restoring[@]}" "cairn:$version" ${advice/FILE//backups/backup.db}
	replace_container "${restoring[@]}"
	[ "$(as_root get greeting --print-value-only)" = hello ]
}
as_root() { podman exec etcd /opt/bitnami/etcd/bin/etcdctl --dial-timeout 30s --user root:secret "$@"; }
replace_container() {
	podman stop etcd
	podman run --replace "${service[@]}" "$@" "cairn:$version"
	eventually quietly as_root get greeting
	[[ $(podman exec etcd etcdctl put open yes 2>&1 || true) == *"user name is empty"* ]]
}

# boot starts a Debian with systemd and etcd. on_debian runs its input there.
boot() {
	podman image exists debian || podman import -q "$debian" debian
	podman run -d --name debian --network none --cap-add SYS_ADMIN -w /src -v "$module/deploy:/src/deploy:ro" debian /sbin/init
	podman cp cairn_*_amd64.deb debian:/src
	eventually quietly podman exec debian etcdctl put old data
	on_debian <<<"echo 'APT::Get::Assume-Yes true;' >/etc/apt/apt.conf.d/yes"
}
on_debian() { podman exec debian bash -exc "$(cat)"; }

package() {
	boot
	printed install 'systemctl stop etcd' | on_debian
	printed install 'systemctl enable' | on_debian
	printed restore cairn-backup.timer | on_debian
	on_debian <<-'EOF'
		test "$(stat -c %a /etc/cairn/backup.env)" = 600
		test "$(etcdctl get old --print-value-only)" = data
		before=$(systemctl show -P MainPID cairn)
		dpkg -i cairn_*.deb
		systemctl is-active cairn
		test "$(systemctl show -P MainPID cairn)" != "$before"
		apt purge etcd-server
		systemctl restart cairn
		test "$(etcdctl get old --print-value-only)" = data
		apt purge cairn
		test "$(systemctl is-active cairn)" = inactive -a -d /var/lib/cairn/member
	EOF
}

unit() {
	boot
	on_debian <<-'EOF'
		dpkg -x cairn_*.deb files; ln -s files/usr/bin bin
		systemctl stop etcd; cp bin/cairn /usr/bin/etcd; systemctl start etcd # cairn in the unit of etcd
		test "$(etcdctl get old --print-value-only)" = data
		systemctl stop etcd
	EOF
	printed production useradd | on_debian
	on_debian <<<'cp deploy/systemd/cairn-backup.* /etc/systemd/system/'
	printed restore cairn-backup.timer | on_debian
	on_debian <<-'EOF'
		cairn utl snapshot status /var/lib/cairn-backup/backup-*.db
		systemctl status cairn | grep Status:
		cairn put new data
		systemctl kill -s KILL --kill-whom=main cairn
	EOF
	eventually quietly podman exec debian sh -c 'cairn get new | grep data'

	# A file of etcd that leaves it to the member to find the machine's address.
	nsenter --net --target "$(podman inspect -f '{{.State.Pid}}' debian)" sh -ec '
		ip link add eth0 up type veth; ip link set veth0 up
		ip address add 10.9.9.1/24 dev eth0; ip route add default via 10.9.9.2'
	on_debian <<-'EOF'
		printf '%s\n' 'name: m1' 'data-dir: /var/lib/cairn/m1' 'listen-peer-urls: http://0.0.0.0:2380' \
			'initial-cluster: m1=http://10.9.9.1:2380' >/etc/cairn/cairn.yaml
		systemctl restart cairn
		cairn member list | grep http://10.9.9.1:2380
		sed -i 's/ AF_NETLINK$//' "$(systemctl show -P FragmentPath cairn)"
		systemctl daemon-reload
		systemctl restart cairn || true
	EOF
	eventually quietly podman exec debian sh -c 'journalctl -u cairn | grep "add AF_NETLINK"'
}

# The units of the guides for programs, and cairn-client as process 1.
programs() {
	boot
	podman cp "$module/test/testtime/wait.sh" debian:/src
	printed programs 'queue work' | podman exec -i debian tee /etc/systemd/system/worker.service
	on_debian <"$module/test/e2e/dist/guides_programs.sh"

	dpkg -x cairn-client_*_amd64.deb /run/client
	# shellcheck disable=SC2016 # for the shell in the container
	podman run -d --name app --network container:debian --stop-timeout 20 \
		-v /run/client/usr/bin/cairn-client:/usr/bin/cairn-client:ro debian \
		cairn-client run --env config --watch --stop-timeout 15s -- sh -c '
			trap "echo reloaded" HUP; trap "sleep 12; echo saved; exit 3" TERM
			(sleep 1 &); echo "up $COLOR"; while :; do sleep 0.1; done'
	eventually logged 'up blue'
	podman kill -s HUP app
	eventually logged reloaded
	podman exec app sh -c '(sleep 1 &)'
	eventually quietly podman exec app sh -c '! pgrep -x sleep -P 1' # it also finds zombies
	podman stop app
	logged saved
	[ "$(podman inspect -f '{{.State.ExitCode}}' app)" = 3 ]
	podman run --replace --name app --network container:debian \
		-v /run/client/usr/bin/cairn-client:/usr/bin/cairn-client:ro debian \
		cairn-client run --env config --watch -- sh -c 'kill -9 $$' || true
	[ "$(podman inspect -f '{{.State.ExitCode}}' app)" = 137 ]
	podman rm app
}
logged() { [[ $(podman logs app 2>&1) == *"$1"* ]]; }

# Each machine is a container that has its address as its name. They share this script's network.
ssh() { podman exec -i "${1#root@}" bash -ec "$2"; }
scp() {
	local to=${!#}
	tar -c --transform 's,.*/,,' "${@:1:$#-1}" | ssh "${to%:*}" "tar -x --overwrite -C ${to#*:}"
}
# each 'NUMBERS' COMMANDS runs the commands on these machines.
each() { for n in $1; do ssh "10.0.0.$n" "$2" </dev/null; done; }
voters() { [ "$(cairn member list | grep -c ' started.*false')" = "$1" ]; }
color_is() { [ "$(cairn get app/color --print-value-only)" = "$1" ]; }

secure() (
	podman image exists debian || podman import -q "$debian" debian
	dpkg -x cairn_*_amd64.deb /run/admin
	PATH=/run/admin/usr/bin:$PATH
	mkdir /run/archive
	for i in 1 2 3 4; do
		ip address add "10.0.0.$i/32" dev lo
		podman run -d --name "10.0.0.$i" --network host --cap-add SYS_ADMIN -v "$packages:/src:ro" \
			-v /run/archive:/var/lib/cairn-archive debian /sbin/init systemd.mask=etcd.service
		eventually quietly each "$i" 'systemctl is-active basic.target'
		each "$i" 'apt-get -qq install -y /src/cairn_*_amd64.deb >/dev/null'
	done
	cd /run/admin
	set -x
	for step in 'cluster new' 'for i' 'cluster init' cairn-backup 'cluster client'; do
		commands=$(printed secure "$step")
		eval "$commands" </dev/null
	done
	commands=$(printed change-members 'cluster add' && printed tls 'cluster renew')
	eval "$commands" </dev/null
	eventually quietly voters 4
	eventually quietly cairn doctor

	# The steps of "Recover from loss of quorum".
	each '2 3 4' 'systemctl stop cairn; rm -r /var/lib/cairn/*'
	eventually quietly eval "$(printed recovery 'cairn recover') </dev/null"
	each 4 'systemctl start --no-block cairn'
	eventually quietly voters 2
	color_is blue
	for m in m2 m3; do cairn cluster remove prod $m; done # for the lists of the restore
	# shellcheck source=/dev/null
	. prod/admin.env

	# A restore of a backup, and then of the archive.
	cairn put app/color red
	each 1 'cat /var/lib/cairn-backup/backup-*.db' >backup.db
	cairn archive key archive.key
	for i in 1 4; do scp backup.db archive.key "10.0.0.$i:/"; done
	each '1 4' "systemctl stop cairn
		sed -i '/^initial-cluster:/c $(grep ^initial-cluster: prod/m4/cairn.yaml)' /etc/cairn/cairn.yaml
		mv archive.key /etc/cairn; chown cairn: /etc/cairn/archive.key /var/lib/cairn-archive
		printf 'archive: /var/lib/cairn-archive\narchive-key-file: /etc/cairn/archive.key\n' >>/etc/cairn/cairn.yaml"
	each '1 4' "$(printed restore cairn-old)"
	eventually quietly color_is blue
	eventually quietly compgen -G '/run/archive/*/base/*/done'
	cairn put app/color green
	eventually quietly sh -c 'cairn history app/ --prefix --values --archive /run/archive --archive-key-file archive.key | grep green'
	each '1 4' 'systemctl stop cairn'
	each '1 4' "$(printed restore cairn-old | sed 's/backup.db/--at latest/; s/restored/again/')"
	eventually quietly color_is green
	each 4 'systemctl start cairn-backup; ls /var/lib/cairn-backup/backup-*.db.age'
	for i in 1 2 3 4; do ip address del "10.0.0.$i/32" dev lo; done
)

# shellcheck source=guides_application.sh
. "$module/test/e2e/dist/guides_application.sh"

# pod NAME prints the pod of a manifest of kubeadm as JSON.
pod() { kubectl patch --local -p '{}' -o json -f "/etc/kubernetes/manifests/$1.yaml"; }

# There is no kubelet. Podman runs the pod of etcd with its image, user, volumes and command.
kubernetes() {
	ip link add node type veth
	ip address add 10.0.0.1/24 dev node
	ip link set node up
	ip link set veth0 up
	ip route add default via 10.0.0.2
	printed control-plane ClusterConfiguration >/run/kubeadm.yaml
	sed -i "/ClusterConfiguration/a kubernetesVersion: $(kubeadm version -o short)" /run/kubeadm.yaml
	printed control-plane runAsUser >/etc/kubernetes/patches/etcd+strategic.yaml
	for phase in 'certs all' 'kubeconfig super-admin' 'control-plane apiserver' 'etcd local'; do
		# shellcheck disable=SC2086
		kubeadm init phase $phase --config /run/kubeadm.yaml
	done
	podman tag "cairn:$version" "registry.test/etcd:$etcd_tag"
	mapfile -t args < <(pod etcd | jq -r '.spec.containers[0] | "--user=\(.securityContext.runAsUser)",
		(.volumeMounts[].mountPath | "--volume=\(.):\(.)"), .image, .command[]')
	podman run -d --name etcd --network host "${args[@]}"
	for probe in $(pod etcd | jq -r '.spec.containers[0] | (.livenessProbe, .readinessProbe, .startupProbe).httpGet.path'); do
		eventually quietly curl -fsS "127.0.0.1:2381$probe"
	done
	mapfile -t args < <(pod kube-apiserver | jq -r '.spec.containers[0].command[]')
	"${args[@]}" 2>/run/apiserver.log &
	export KUBECONFIG=/etc/kubernetes/super-admin.conf KUBECACHEDIR=/run/kube
	eventually quietly kubectl get --raw /readyz
	eventually quietly kubectl create serviceaccount default
	kubectl run first --image none
	podman restart etcd
	eventually quietly kubectl run second --image none
	kubectl get pod first second
	# The API server checks the objects. No pod starts, so Helm must not wait for the job of a hook.
	for command in 'helm install my' replicaCount=5; do
		printed helm "$command" | sed -n '/^helm/s/$/ --no-hooks/p' | bash -ex
	done
	helm get hooks my | kubectl create --dry-run=server -f -
	[ "$(kubectl get statefulset my-cairn -o jsonpath='{.spec.replicas}')" = 5 ]
	kill $!
}

[ $# != 0 ] || set -- image bitnami package unit programs secure application kubernetes
for part; do
	$part
	podman rm -af -t 0
	echo "PASS $part"
done
