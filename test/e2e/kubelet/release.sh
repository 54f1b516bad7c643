# shellcheck shell=bash
# For the parts that test the chart. Each has the release "my" in a namespace of its own.
# shellcheck source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
use_namespace "$PART"
chart=$LAB/packages/chart.tgz
fullname=my-cairn

# The schedule keeps regular backups out of a run, because they would delete the one of back_up.
install() {
	helm install my "$chart" --wait --timeout "${PATIENCE}s" --set image.registry=registry.test \
		--set 'disasterRecovery.cronjob.schedule=0 0 29 2 *' "$@"
}

upgrade() {
	helm upgrade my "$chart" --wait --timeout "${PATIENCE}s" --reuse-values "$@"
	rolled_out
}

rolled_out() { kubectl rollout status statefulset "$fullname" --timeout "${PATIENCE}s"; }

# uninstall removes the release with its data. The backups and root's password stay.
uninstall() {
	helm uninstall my --wait --timeout "${PATIENCE}s"
	kubectl delete pvc -l app.kubernetes.io/managed-by!=Helm
}

service() { kubectl get service "$fullname" -o jsonpath='{.spec.clusterIP}:2379'; }
address_of() { kubectl get pod "$fullname-$1" -o jsonpath='{.status.podIP}:2379'; }

# password prints nothing for a release without users.
password() {
	kubectl get secret "$fullname" --ignore-not-found -o jsonpath='{.data.etcd-root-password}' |
		base64 -d
}

# ctl calls the service as root. With at=ADDRESS, it calls one pod.
ctl() {
	local secret
	secret=$(password)
	cairn ctl --endpoints "${at:-$(service)}" ${secret:+--user "root:$secret"} --dial-timeout 30s \
		--command-timeout 30s "$@"
}

# set_quota leaves room for three members with 1 CPU and 1 GiB, but not for a fourth one.
set_quota() {
	kubectl create quota all \
		--hard requests.cpu=1,requests.memory=3584Mi,limits.cpu=3500m,limits.memory=4Gi
	eventually quietly kubectl wait --for 'jsonpath={.status.used.limits\.cpu}' quota/all
}

# anonymous ADDRESS prints the response to a put without a user.
anonymous() { curl -sS -m 10 "http://$1/v3/kv/put" -d '{"key": "YQ=="}' 2>&1 || true; }

has_voters() {
	local members
	members=$(ctl member list)
	same "$(grep -c 'started, .*false$' <<<"$members") of $(wc -l <<<"$members")" "$1 of $1" voters
}

# whole N waits until N pods are voters, and checks that each has the greeting and demands a user.
whole() {
	local i
	rolled_out
	eventually quietly has_voters "$1"
	for ((i = 0; i < $1; i++)); do
		same "$(at=$(address_of $i) ctl get greeting --print-value-only)" hello "the data of pod $i"
		[ -n "$(password)" ] || continue
		contains "$(anonymous "$(address_of $i)")" "user name is empty" "a put to pod $i"
	done
}

# back_up runs the job of the backups now.
back_up() {
	kubectl create job backup --from cronjob/my-cairn-snapshotter
	kubectl wait --for condition=complete job/backup --timeout "${PATIENCE}s"
	kubectl delete job backup
}

# from_backup prints the values that begin a cluster with that backup.
from_backup() {
	local file=("$(volume_of my-cairn-snapshotter)"/backup-*.db)
	printf 'startFromSnapshot.%s,' enabled=true existingClaim=my-cairn-snapshotter
	echo "startFromSnapshot.snapshotFilename=${file[-1]##*/}"
}

# lose_from N deletes the volumes of pod N and all later ones, while these pods are stopped.
lose_from() {
	local i replicas
	replicas=$(kubectl get statefulset my-cairn -o jsonpath='{.spec.replicas}')
	kubectl scale statefulset my-cairn --replicas "$1"
	for ((i = $1; i < replicas; i++)); do
		kubectl delete pvc "data-my-cairn-$i" --timeout "${PATIENCE}s" # it waits for the pod's end
	done
	kubectl scale statefulset my-cairn --replicas "$replicas"
}

# logs_say N TEXT
logs_say() { contains "$(kubectl logs "$fullname-$1")" "$2" "the log of pod $1"; }
