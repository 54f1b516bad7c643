#!/usr/bin/env bash
# Tests the Helm chart without Kubernetes: Helm renders it, and the commands and variables of the pods start a real
# cluster on this machine. pods.sh has the steps of an operator.
#
#   test/e2e/chart/run.sh      builds the server and Helm; CAIRN_BIN=... and HELM=... take other binaries
#   test/e2e/chart/run.sh autopilot      runs autopilot.sh in the place of pods.sh
. "$(dirname "$0")/../packages.sh"
need curl jq yq python3 || {
	echo "FAIL: the test needs curl, jq, yq and python3" >&2
	exit 1
}
. "$(dirname "$0")/../../process/cluster.sh"
chart=$module/deploy/helm/cairn
[ -n "${HELM:-}" ] || {
	step "Helm is built"
	HELM=$dir/helm
	(cd "$module/tools/helm" && go build -o "$HELM" helm.sh/helm/v3/cmd/helm) || fail "Helm does not build"
}

# render VALUE...: prints all objects as JSON, one a line.
render() {
	"$HELM" template my "$chart" --set "$(
		IFS=,
		echo "$*"
	)" 2>"$dir/helm.log" | yq -c . || fail "$(cat "$dir/helm.log")"
}
# object KIND: prints one of the rendered objects.
object() { jq -ces --arg kind "$1" 'map(select(.kind == $kind))[0]' "$dir/objects"; }

step "lint, and values of all kinds"
"$HELM" lint --strict "$chart" >"$dir/lint" 2>&1 || fail "$(cat "$dir/lint")"
tls=existingSecret=s,auth.client.enableAuthentication=true
for values in auth.rbac.create=false persistence.enabled=false auth.client.secureTransport=true,auth.client.$tls \
	auth.peer.secureTransport=true,auth.peer.useAutoTLS=true auth.token.type=jwt podAntiAffinityPreset=hard \
	metrics.enabled=true,metrics.podMonitor.enabled=true,metrics.prometheusRule.enabled=true service.type=NodePort \
	startFromSnapshot.enabled=true,startFromSnapshot.existingClaim=c,startFromSnapshot.snapshotFilename=f; do
	render "$values" >"$dir/objects"
	object StatefulSet >/dev/null || fail "no StatefulSet with $values"
done

step "the specific storage class wins, and only an installation mounts the backup"
render global.defaultStorageClass=slow persistence.storageClass=fast disasterRecovery.enabled=true \
	disasterRecovery.pvc.storageClassName=far >"$dir/objects"
same "$(object StatefulSet | jq -r '.spec.volumeClaimTemplates[0].spec.storageClassName')" fast "class of the data"
same "$(object PersistentVolumeClaim | jq -r .spec.storageClassName)" far "class of the backups"
restore=startFromSnapshot.enabled=true,startFromSnapshot.existingClaim=c,startFromSnapshot.snapshotFilename=f
claims() { "$HELM" template my "$chart" --set "$restore" "$@" 2>"$dir/helm.log" | grep -c 'claimName: c$'; }
same "$(claims) $(claims --is-upgrade)" "1 0" "claims at the installation and at an upgrade"

step "what the chart adds to a pod gives way to the values of the user"
# pod_has QUERY VALUES [KUBERNETES]
pod_has() {
	"$HELM" template my "$chart" --kube-version "${3:-1.30.0-eks}" --set "$2" 2>"$dir/helm.log" |
		yq -c "select(.kind == \"StatefulSet\").spec.template.spec.containers[0] | $1"
}
same "$(pod_has .lifecycle lifecycleHooks=null)" '{"preStop":{"sleep":{"seconds":5}}}' "the default"
same "$(pod_has .lifecycle logLevel=info 1.29.9)" null "a Kubernetes without sleep"
same "$(pod_has .lifecycle.preStop.sleep.seconds terminationGracePeriodSeconds=4)" 2 "a short grace period"
same "$(pod_has .lifecycle 'lifecycleHooks.preStop.exec.command={x}')" '{"preStop":{"exec":{"command":["x"]}}}' "an own hook"
same "$(pod_has '[.volumeMounts[].name]' 'extraVolumeMounts[0].name=own,extraVolumeMounts[0].mountPath=/tmp/')" \
	'["data","cairn-root-password","own"]' "an own /tmp"
same "$(pod_has '[.env[].name | select(test("ROOT"))]' auth.rbac.create=false)" '[]' "a release without users"
render logLevel=info >"$dir/objects"
same "$(object StatefulSet | jq -c '[.. | objects | .emptyDir // empty]')" '[]' "volumes that stop kubectl drain"
same "$(object StatefulSet | jq -c '[.. | objects | (.secretKeyRef // .secret // empty).optional]')" '[true]' \
	"whether a pod starts without the secret of root"

step "helm template gives the same pods at each run, so it limits the founding only if the values do"
until='[.env[] | select(.name == "ETCD_FOUND_UNTIL").value]' piloted=autopilot=true,auth.clusterSecret.existingSecret=s
same "$(pod_has "$until" $piloted)" '[]' "the default"
same "$(pod_has "$until" $piloted,foundUntil=2030-12-17T09:41:00Z)" '["2030-12-17T09:41:00Z"]' "with foundUntil"

step "the archive needs a key, and a standby outlasts an upgrade"
"$HELM" template my "$chart" --set archive.url=s3://bucket,archive.encrypt=null 2>&1 | grep -q "cairn archive key" ||
	fail "an archive without a key"
render archive=null startFromArchive=null >/dev/null # the reused values of an earlier chart
standby=archive.url=s3://bucket,archive.existingSecret=key,archive.credentialsSecret=aws,startFromArchive.url=s3://bucket
"$HELM" template my "$chart" --is-upgrade --set "$standby,startFromArchive.follow=true" | yq -c . >"$dir/objects"
same "$(object StatefulSet | jq -c '.spec.template.spec | [.volumes[].secret.secretName // empty, .initContainers[0].command[4],
	((.initContainers + .containers)[] | .envFrom[0].secretRef.name, .volumeMounts[1].mountPath)]')" \
	'["key","my-cairn","--follow","aws","/certs/archive","aws","/certs/archive"]' "the pod of a standby"

step "each container has resources, and the user's variables and mounts"
cat >"$dir/values" <<'END'
resources: {limits: {cpu: 8, memory: 32Gi}}
extraEnvVars: [{name: OWN, value: "$(MY_POD_IP)"}]
extraEnvVarsCM: "{{ .Release.Name }}-options"
extraVolumes: [{name: ca, secret: {secretName: ca}}, {name: disk, persistentVolumeClaim: {claimName: c}}]
extraVolumeMounts: [{name: ca, mountPath: /ca}, {name: disk, mountPath: /disk}]
disasterRecovery: {enabled: true}
remainingMembers: 1
END
"$HELM" template my "$chart" -f "$dir/values" --set "$restore,$piloted" 2>"$dir/helm.log" |
	yq -c '.. | objects | select(.image)' >"$dir/objects"
same "$(jq -cs 'map([(.resources.limits | keys[]), (.env[].name | select(test("OWN|IP$"))),
	.envFrom[].configMapRef.name, any(.volumeMounts[]; .name == "ca")]) | [length, unique[]]' "$dir/objects")" \
	'[6,["cpu","memory","MY_POD_IP","OWN","my-options",true]]' "the containers"
same "$(jq -cs 'map(select(any(.volumeMounts[]; .name == "disk")).name)' "$dir/objects")" \
	'["restore","etcd"]' "the containers with a claim for one node"

step "values that name Bitnami's image are refused"
for image in repository={bitnami,bitnamilegacy,mirror/bitnami,milvusdb}/etcd tag=3.5.25-r1 tag=3.6.4-debian-12-r3; do
	"$HELM" template my "$chart" --set "image.$image" >"$dir/helm.log" 2>&1 && fail "Helm accepts $image"
	grep -q "Bitnami's image" "$dir/helm.log" || fail "$(cat "$dir/helm.log")"
done
render image.repository=etcd image.tag=3.7.3-cairn.0.6.0.release >"$dir/objects"
object StatefulSet >/dev/null || fail "the chart refuses the tag for kubeadm"

step "the library of another subchart keeps its templates"
library=$dir/parent/charts/other/charts/common
mkdir -p "$library/templates" "$dir/parent/templates"
cp -rL "$chart" "$dir/parent/charts"
for folder in "$dir/parent" "$dir/parent/charts/other" "$library"; do
	echo "{apiVersion: v2, name: ${folder##*/}, version: 1.0.0}" >"$folder/Chart.yaml"
done
echo 'got: {{ include "common.names.fullname" .Subcharts.cairn }}' >"$dir/parent/templates/name.yaml"
same "$("$HELM" template my "$dir/parent" | grep ^got)" "got: my-cairn" "without a library"
echo '{{ define "common.names.fullname" }}theirs{{ end }}' >"$library/templates/_names.tpl"
same "$("$HELM" template my "$dir/parent" | grep ^got)" "got: theirs" "with a library"

CAIRN_BIN=$binary HELM=$HELM "$module/test/e2e/chart/upgrades.sh" || fail "the upgrades"

if need iproute2 && unshare --map-root-user --net --mount true; then
	CAIRN_BIN=$binary HELM=$HELM "$module/test/e2e/chart/${1:-pods}.sh" || fail "the pods"
else
	skip "the pods of the chart: they need iproute2 and network namespaces"
fi
echo "$script: 1 passed, 0 failed"
