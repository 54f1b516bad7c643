# Runs the pods of the rendered chart under their real names and ports, each in a network namespace. It needs CAIRN_BIN and
# HELM. kubernetes.py shows Helm what is installed.
# shellcheck shell=bash disable=SC2154 # the variables of cluster.sh
# shellcheck source=/dev/null
. "$(dirname "$0")/../../process/cluster.sh"
domain=my-cairn-headless.default.svc.cluster.local
service=(my-cairn my-cairn.default my-cairn.default.svc my-cairn.default.svc.cluster.local)

# The service leads to the first pod.
network() (
	set -e
	mount -t tmpfs none /run
	ip link set lo up
	ip link add pods up type bridge
	ip address add 10.0.0.1/24 dev pods
	printf '127.0.0.1 localhost\n10.0.0.10 %s\n' "${service[*]} $domain" >"$dir/hosts"
	for i in 0 1 2 3 4; do
		ip netns add "pod$i"
		ip link add "pod$i" up master pods type veth peer name eth0 netns "pod$i"
		ip -n "pod$i" address add "10.0.0.1$i/24" dev eth0
		ip -n "pod$i" link set eth0 up
		ip -n "pod$i" link set lo up
		echo "10.0.0.1$i my-cairn-$i.$domain" >>"$dir/hosts"
	done
	mount --bind "$dir/hosts" /etc/hosts
)
network
getent hosts "my-cairn-2.$domain" >/dev/null || fail "cannot make the network of the pods"
mkdir "$dir/api" "$dir/backups" "$dir/certs"
python3 "$module/test/e2e/chart/kubernetes.py" 6443 "$dir/api" 2>"$dir/api.log" &
eventually curl -sf -o /dev/null http://127.0.0.1:6443/api/v1 || fail "$(cat "$dir/api.log")"

# render VALUES [FLAG]: writes all objects to $dir/objects.
render() {
	KUBECONFIG=$dir/none "$HELM" template my "$module/deploy/helm/cairn" --namespace default \
		--kube-apiserver http://127.0.0.1:6443 --dry-run=server "${@:2}" --set "$1" \
		--set "disasterRecovery.enabled=true,disasterRecovery.cronjob.snapshotsDir=$dir/backups" \
		>"$dir/yaml" 2>"$dir/helm.log" && yq -c . "$dir/yaml" >"$dir/objects"
}
object() { jq -ces --arg kind "$1" "map(select(.kind == \$kind))[0]${2:-}" "$dir/objects"; }
apply() {
	render "$@" || fail "$(cat "$dir/helm.log")"
	object StatefulSet >"$dir/api/statefulsets.my-cairn"
	object Secret >"$dir/api/secrets.my-cairn"
	printf %s "$(secret)" >"$dir/certs/password"
	local own
	if own=$(jq -ces 'map(select(.metadata.name == "my-cairn-autopilot"))[0]' "$dir/objects"); then
		echo "$own" >"$dir/api/secrets.my-cairn-autopilot"
		own=$(jq -r '.data["cluster-secret"] | @base64d' <<<"$own")
		[ -f "$dir/certs/cluster-secret" ] || printf %s "$own" >"$dir/certs/cluster-secret"
		same "$own" "$(cat "$dir/certs/cluster-secret")" "the cluster secret"
	fi
}
says() { grep -qF -- "$2" "$dir/$1.log" || fail "$1 does not say \"$2\": $(tail "$dir/$1.log")"; }
helm_refuses() {
	render "$1" && fail "Helm accepts $1"
	says helm "$2"
}
secret() { jq -r '.data[] | @base64d' "$dir/api/secrets.my-cairn"; }

# container NUMBER SPEC: becomes the first container of a pod. Only the paths of volumes differ from the chart.
container() {
	local vars words name="my-cairn-$1"
	mapfile -t vars < <(jq -r --arg name "$name" --arg secret "$(secret)" --arg volume "$dir/pod$1" '.containers[0].env[] |
		"\(.name)=\(.value // (if .valueFrom.secretKeyRef then $secret else $name end))" |
		gsub("[$][(]MY_POD_NAME[)]"; $name) | gsub("[$][(]ETCD_ROOT_PASSWORD[)]"; $secret) |
		sub("/bitnami/etcd"; $volume) | sub("/certs/(cluster|root)"; $volume + "/../certs")' <<<"$2")
	mapfile -t words < <(jq -r --arg name "$name" --arg volume "$dir/pod$1" '.containers[0] | (.command + (.args // []))[1:][] |
		gsub("[$][(]MY_POD_NAME[)]"; $name) | sub("/bitnami/etcd"; $volume)' <<<"$2")
	# The key of the archive is there only if the container mounts it.
	if jq -e '(.containers[0].volumeMounts[] | select(.mountPath == "/certs/archive").name) as $name |
		any(.volumes[]; .name == $name and .secret.secretName == "key")' <<<"$2" >/dev/null; then
		vars=("${vars[@]/\/certs\/archive/$dir/certs}") words=("${words[@]/\/certs\/archive/$dir/certs}")
	fi
	words=("${words[@]/#\/snapshot\//$dir/backups/}")
	exec nsenter --net="/run/netns/pod$1" env -i "${vars[@]}" "$binary" "${words[@]}"
}
pod() {
	mkdir -p "$dir/pod$1"
	echo '{"apiVersion":"v1","kind":"PersistentVolumeClaim"}' >"$dir/api/persistentvolumeclaims.data-my-cairn-$1"
	container "$1" "$(object StatefulSet .spec.template.spec)" >"$dir/pod$1.log" 2>&1 &
	process["pod$1"]=$!
}
pods() {
	local i path
	for i; do pod "$i"; done
	for path in $(object StatefulSet '.spec.template.spec.containers[0]' |
		jq -r '(.startupProbe, .livenessProbe, .readinessProbe).httpGet.path'); do
		for i; do
			eventually curl -sf -m 2 -o /dev/null "http://10.0.0.1$i:9090$path" ||
				fail "$path of pod $i: $(tail -n 5 "$dir/pod$i.log")"
		done
	done
}
pod_refuses() {
	pod "$1"
	eventually grep -qs "failed to start" "$dir/pod$1.log" || fail "pod $1 runs"
	wait "${process["pod$1"]}" && fail "pod $1 ends without an error"
	unset "process[pod$1]"
	says "pod$1" "$2"
	same "$(ls "$dir/pod$1")" "" "the files of a pod that refuses"
}
hook() {
	(container 0 "$(jq -c 'select(.metadata.name == "my-cairn-auth").spec.template.spec' "$dir/objects")") >"$dir/hook.log" 2>&1
}
# The login has the dial timeout. On a busy machine, the check of a password takes more than its default of 2 s.
ctl() { "$binary" ctl --dial-timeout "${PATIENCE}s" --command-timeout "${PATIENCE}s" --endpoints "${at:-my-cairn}:2379" --user "root:$password" "$@" 2>&1; }
add() { ctl member add "my-cairn-$1" --auto-promote --peer-urls "http://my-cairn-$1.$domain:2380" >"$dir/add.log"; }
has_data() {
	local i
	for i; do same "$(at=my-cairn-$i.$domain ctl get greeting --print-value-only)" hello "the data of pod $i"; done
}
uninstall() {
	stop "$@"
	rm "$dir/api/statefulsets.my-cairn"
	same "$(object Secret '.metadata.annotations["helm.sh/resource-policy"]')" '"keep"' "the policy of the secret"
}
restore() {
	(container "$1" "$(object StatefulSet '.spec.template.spec | {containers: .initContainers, volumes}')") >"$dir/restore.log" 2>&1 ||
		fail "$(cat "$dir/restore.log")"
}
