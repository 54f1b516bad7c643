# shellcheck shell=bash
# For the parts. A part runs beside the machines: kubectl, helm and cairn work, and it reaches the
# addresses of pods and services. It can write to $TMPDIR. The image registry.test/busybox:1 is there.
set -euo pipefail
shopt -s inherit_errexit

fail() {
	echo "FAIL: $*" >&2
	exit 1
}

# same GOT WANT WHAT
same() { [ "$1" = "$2" ] || fail "$3: got \"$1\", want \"$2\""; }

# contains TEXT PART WHAT
contains() { [[ $1 == *"$2"* ]] || fail "$3: no \"$2\" in: $1"; }

# shellcheck source=../../testtime/wait.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../testtime/wait.sh"

# on N COMMAND... runs a command on the machine nN.
on() {
	local parent init
	parent=$(<"$LAB/n$1/pid")
	init=$(grep -ls "^PPid:.$parent\$" /proc/[0-9]*/status | cut -d / -f 3) || true
	nsenter --target "$init" --mount --uts --ipc --net --pid --cgroup \
		env HOME=/root KUBECONFIG=/etc/kubernetes/admin.conf "${@:2}"
}

# store COMMAND... runs a command of cairn in the pod of the control plane's store on n1.
store() {
	local pki=/etc/kubernetes/pki/etcd
	kubectl -n kube-system exec etcd-n1 -- cairn "$@" --endpoints https://127.0.0.1:2379 \
		--cacert $pki/ca.crt --cert $pki/server.crt --key $pki/server.key
}

# join_machine N: kubeadm adds a learner, and promotes it.
join_machine() {
	local key token
	key=$(on 1 kubeadm init phase upload-certs --upload-certs --config "$LAB/kubeadm.yaml" | tail -n 1)
	token=$(on 1 kubeadm token create)
	cat >"$LAB/join.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
discovery:
  bootstrapToken:
    {apiServerEndpoint: "10.9.0.1:6443", token: $token, unsafeSkipCAVerification: true}
controlPlane: {certificateKey: "$key"}
patches: {directory: /etc/kubernetes/patches}
nodeRegistration: {imagePullPolicy: Never}
skipPhases: [preflight]
END
	on "$1" kubeadm join --config "$LAB/join.yaml"
}

# printed GUIDE TEXT prints the first block of a guide that has the text, with the names of the lab.
printed() {
	awk -v text="$2" '/^ *```/ { if (inside && index(block, text)) { printf "%s", block; found = 1; exit }
		inside = !inside; start = index($0, "`"); block = ""; next }
		{ block = block substr($0, start) "\n" } END { exit !found }' "$LAB/packages/guide/$1.md" |
		sed "s/ETCD_TAG/$(<"$LAB/packages/etcd-tag")/; s/REGISTRY/registry.test/
			s,cairn-chart-\*.tgz,$LAB/packages/chart.tgz,"
}

# use_namespace NAME creates a namespace, and makes it the default of kubectl and helm in this part.
use_namespace() {
	kubectl create namespace "$1" >/dev/null
	KUBECONFIG=$(mktemp)
	cp "$LAB/n1/etc/kubernetes/admin.conf" "$KUBECONFIG"
	kubectl config set-context --current --namespace "$1" >/dev/null
	eventually quietly kubectl get serviceaccount default
}

# volume_of CLAIM prints the directory of a claim's volume.
volume_of() { echo "$LAB/n1/lib/volumes/$(kubectl get pvc "$1" -o jsonpath='{.spec.volumeName}')"; }

# check WHAT COMMAND... runs a command in a subshell that ends at the first error. After a failure,
# it shows the state of the namespace. The part goes on then, and fails at its end.
check() {
	local out status began=$SECONDS
	out=$(mktemp)
	set +e
	(
		set -eE
		trap '[ $BASHPID != "$checker" ] || echo "FAIL: line $LINENO: $BASH_COMMAND" >&2' ERR
		checker=$BASHPID
		"${@:2}"
	) >"$out" 2>&1
	status=$?
	set -e
	if [ $status = 0 ]; then
		echo "PASS $1 ($((SECONDS - began)) s)"
		return
	fi
	trap 'exit 1' EXIT
	echo "FAIL $1 ($((SECONDS - began)) s)"
	tail -n 40 "$out"
	show_namespace || true
}

show_namespace() {
	local pod
	kubectl get pods,jobs,pvc
	kubectl get events --field-selector type=Warning --sort-by lastTimestamp | tail -n 10
	for pod in $(kubectl get pods -o name); do
		kubectl logs "$pod" --all-containers --prefix --tail 12
	done
}
