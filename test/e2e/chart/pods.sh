#!/usr/bin/env bash
# Runs the pods of the rendered chart under their real names and ports, each in a network namespace. run.sh starts it
# with CAIRN_BIN and HELM. kubernetes.py shows Helm what is installed.
# shellcheck disable=SC2154 # the variables of cluster.sh
[ "${1:-}" = inside ] || exec unshare --map-root-user --net --mount "$0" inside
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
	for i in 0 1 2; do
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
mkdir "$dir/api" "$dir/backups"
python3 "$module/test/e2e/chart/kubernetes.py" 6443 "$dir/api" 2>"$dir/api.log" &
eventually curl -sf -o /dev/null http://127.0.0.1:6443/api/v1 || fail "$(cat "$dir/api.log")"

# render VALUES [FLAG]: writes all objects to $dir/objects.
render() {
	KUBECONFIG=$dir/none "$HELM" template my "$module/deploy/helm/cairn" --namespace default \
		--kube-apiserver http://127.0.0.1:6443 "${2:---dry-run=server}" --set "$1" \
		--set "disasterRecovery.enabled=true,disasterRecovery.cronjob.snapshotsDir=$dir/backups" \
		>"$dir/yaml" 2>"$dir/helm.log" && yq -c . "$dir/yaml" >"$dir/objects"
}
object() { jq -ces --arg kind "$1" "map(select(.kind == \$kind))[0]${2:-}" "$dir/objects"; }
apply() {
	render "$@" || fail "$(cat "$dir/helm.log")"
	object StatefulSet >"$dir/api/statefulsets.my-cairn"
	object Secret >"$dir/api/secrets.my-cairn"
}
says() { grep -qF -- "$2" "$dir/$1.log" || fail "$1 does not say \"$2\": $(tail "$dir/$1.log")"; }
helm_refuses() {
	render "$1" && fail "Helm accepts $1"
	says helm "$2"
}
secret() { jq -r '.data[] | @base64d' "$dir/api/secrets.my-cairn"; }

# container NUMBER SPEC: becomes the first container of a pod. Only the path of the volume differs from the chart.
container() {
	local vars words name="my-cairn-$1"
	mapfile -t vars < <(jq -r --arg name "$name" --arg secret "$(secret)" --arg volume "$dir/pod$1" '.containers[0].env[] |
		"\(.name)=\(.value // (if .valueFrom.secretKeyRef then $secret else $name end))" |
		gsub("[$][(]MY_POD_NAME[)]"; $name) | gsub("[$][(]ETCD_ROOT_PASSWORD[)]"; $secret) |
		sub("/bitnami/etcd"; $volume)' <<<"$2")
	mapfile -t words < <(jq -r --arg name "$name" --arg volume "$dir/pod$1" '.containers[0] | (.command + (.args // []))[1:][] |
		gsub("[$][(]MY_POD_NAME[)]"; $name) | sub("/bitnami/etcd"; $volume)' <<<"$2")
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
hook() { (container 0 "$(object Job .spec.template.spec)") >"$dir/hook.log" 2>&1; }
ctl() { "$binary" ctl --endpoints "${at:-my-cairn}:2379" --user "root:$password" "$@" 2>&1; }
add() { ctl member add "my-cairn-$1" --auto-promote --peer-urls "http://my-cairn-$1.$domain:2380" >"$dir/add.log" || ! sleep 1; }
has_data() {
	local i
	for i; do same "$(at=my-cairn-$i.$domain ctl get greeting --print-value-only)" hello "the data of pod $i"; done
}
uninstall() {
	stop "$@"
	rm "$dir/api/statefulsets.my-cairn"
	same "$(object Secret '.metadata.annotations["helm.sh/resource-policy"]')" '"keep"' "the policy of the secret"
}

step "three members form a cluster, and the jobs turn authentication on and take a backup"
apply replicaCount=3
password=$(secret)
pods 0 1 2
for again in 1 2; do hook || fail "run $again of the hook: $(cat "$dir/hook.log")"; done
"$binary" ctl --endpoints my-cairn:2379 put greeting hello >/dev/null 2>&1 && fail "a client without a user can write"
same "$(ctl put greeting hello)" OK "a put of root"
out=$(container 0 "$(object CronJob .spec.jobTemplate.spec.template.spec)" 2>&1) || fail "backup: $out"
[ "$(find "$dir/backups" -name 'backup-*.db' | wc -l)" = 1 ] || fail "no backup: $out"

step "HTTP works under the names of the services"
status_under() { curl -s -o /dev/null -w '%{http_code}' -H "Host: $1" "${@:2}" http://my-cairn:2379/v3/auth/status -d '{}'; }
for name in "${service[@]}" "$domain" my-cairn-headless my-cairn-0.my-cairn-headless; do
	same "$(status_under "$name")" 200 "$name"
done
same "$(status_under other.example -H "Origin: http://other.example")" 421 "a browser under another name"

step "a pod with a lost volume names the command that replaces it"
stop pod2
rm -r "$dir/pod2"
pod_refuses 2 "member replace"
apply replicaCount=3,initialClusterState=existing
pod_refuses 2 "member replace"
read -ra printed < <(grep -o 'member replace .*2380$' "$dir/pod2.log")
ctl "${printed[@]}" --wait 1m >"$dir/replace.log" &
replacing=$!
eventually grep -qs "to be started" "$dir/replace.log" || fail "$(cat "$dir/replace.log")"
pods 2
wait $replacing || fail "$(cat "$dir/replace.log")"
has_data 2

step "a reinstallation keeps data and password"
uninstall pod0 pod1 pod2
helm_refuses replicaCount=1 "without a majority"
helm_refuses replicaCount=5 "second cluster"
apply replicaCount=3
same "$(secret)" "$password" "the password"
pods 0 1 2
hook || fail "$(cat "$dir/hook.log")"
has_data 0 1 2

step "a reinstallation without the secret asks for the password"
uninstall pod0 pod1 pod2
rm "$dir/api/secrets.my-cairn"
helm_refuses replicaCount=3 auth.rbac.rootPassword
apply replicaCount=3 --dry-run=client
pods 0 1 2
hook && fail "the hook accepts a wrong password"
says hook "another password"
apply "replicaCount=3,auth.rbac.rootPassword=$password"
hook || fail "$(cat "$dir/hook.log")"

step "a higher replicaCount makes no second cluster"
uninstall pod0 pod1 pod2
rm -r "$dir"/pod? "$dir"/api/persistentvolumeclaims.*
apply replicaCount=1
pods 0
hook || fail "$(cat "$dir/hook.log")"
same "$(ctl put greeting hello)" OK "a put of root"
helm_refuses replicaCount=3 "member add my-cairn-1 --auto-promote --peer-urls http://my-cairn-1.$domain:2380"
render replicaCount=3 --dry-run=client || fail "$(cat "$dir/helm.log")"
for i in 1 2; do pod_refuses $i "member add my-cairn-$i"; done

step "members are added and removed one at a time"
for i in 1 2; do
	eventually add $i || fail "$(cat "$dir/add.log")"
	apply "replicaCount=$((i + 1)),initialClusterState=existing"
	pods $i
	has_data $i
done
helm_refuses replicaCount=1 "member remove"
remove() { ctl member remove "$(ctl member list | grep "my-cairn-$1" | cut -d, -f1)" >"$dir/remove.log" || ! sleep 1; }
for i in 2 1; do eventually remove $i || fail "$(cat "$dir/remove.log")"; done
apply replicaCount=1,remainingMembers=1
stop pod0 pod1 pod2
pods 0
has_data 0

step "a new installation begins with the archive of the old one"
archive=archive.url=$dir/archive,archive.existingClaim=shared,archive.encrypt=false
apply "$archive"
stop pod0
pods 0
eventually compgen -G "$dir/archive/*/base/*/done" >/dev/null || fail "no base: $(tail "$dir/pod0.log")"
uninstall pod0
rm -r "$dir"/pod? "$dir"/api/persistentvolumeclaims.*
archive+=,replicaCount=3,startFromArchive.url=$dir/archive,startFromArchive.at=latest
helm_refuses "$archive" bumpRevision
helm_refuses "$archive,startFromArchive.bumpRevision=1000000000,startFromArchive.at=10m" "another moment"
apply "$archive,startFromArchive.bumpRevision=1000000000"
for i in 0 1 2; do
	out=$(container $i "$(object StatefulSet '.spec.template.spec | {containers: .initContainers}')" 2>&1) || fail "$out"
done
pods 0 1 2
has_data 0 1 2
