#!/usr/bin/env bash
# Tests what the chart renders or refuses in an upgrade. No pod runs. run.sh calls it with CAIRN_BIN
# and HELM.
# shellcheck disable=SC2154 # the variables of cluster.sh
# shellcheck source=/dev/null
. "$(dirname "$0")/../../process/cluster.sh"
free_port
api=http://127.0.0.1:$port
installed=$dir/api/statefulsets.my-etcd
mkdir "$dir/api"
python3 "$module/test/e2e/chart/kubernetes.py" "$port" "$dir/api" 2>"$dir/api.log" &
eventually curl -sf -o /dev/null "$api/api/v1" || fail "$(cat "$dir/api.log")"

# render FLAG...: writes the objects of an upgrade to $dir/yaml.
render() {
	KUBECONFIG=$dir/none "$HELM" template my "$module/deploy/helm/cairn" --namespace default \
		--kube-apiserver "$api" --dry-run=server --is-upgrade \
		--set nameOverride=etcd,replicaCount=3 "$@" >"$dir/yaml" 2>"$dir/helm.log"
}
accepted() {
	render "$@" || fail "$(cat "$dir/helm.log")"
	yq -c . "$dir/yaml" >"$dir/objects"
}
# refused VALUES ADVICE...
refused() {
	local advice
	render --set "$1" && fail "Helm accepts $1"
	for advice in "${@:2}"; do
		grep -qF -- "$advice" "$dir/helm.log" || fail "no \"$advice\" in: $(cat "$dir/helm.log")"
	done
}
# query KIND FILTER: applies the filter to the list of the rendered objects of that kind.
query() { jq -cs --arg kind "$1" "map(select(.kind == \$kind)) | $2" "$dir/objects"; }

step "a job has the certificates that the user's variables name"
tls=auth.client.secureTransport=true,auth.client.existingSecret=certs
mounts='[.[].spec.template.spec.containers[].volumeMounts[].mountPath]'
for variables in extraEnvVarsCM=options \
	'extraEnvVars[0].name=ETCDCTL_CACERT,extraEnvVars[0].value=/certs/client/ca.crt'; do
	accepted --set "$tls,$variables"
	same "$(query Job "$mounts")" '["/certs/client"]' "the mounts with $variables"
done
accepted --set "$tls"
same "$(query Job "$mounts")" '[]' "the mounts without variables"

step "a job speaks the v3 API to the service, whatever the user sets for the members"
accepted --set-json 'extraEnvVars=[{"name":"ETCDCTL_API","value":"2"},{"name":"ETCDCTL_ENDPOINTS","value":"own"}]'
same "$(query Job '[.[].spec.template.spec.containers[].env[] | select(.name | test("API|ENDPOINTS")).value]')" \
	'["3","http://my-etcd.default.svc.cluster.local:2379"]' "the variables"

step "a job does not wait for objects that Helm creates after it"
cat >"$dir/values" <<'END'
autopilot: true
auth: {rbac: {create: false}, clusterSecret: {existingSecret: cluster}}
extraEnvVarsCM: late
extraEnvVarsSecret: late
extraEnvVars:
  - {name: A, valueFrom: {secretKeyRef: {name: late, key: a}}}
  - {name: B, valueFrom: {configMapKeyRef: {name: late, key: b}}}
extraVolumes:
  - {name: a, secret: {secretName: late}}
  - {name: b, projected: {sources: [{configMap: {name: late}}]}}
extraVolumeMounts: [{name: a, mountPath: /a}, {name: b, mountPath: /b}]
END
accepted -f "$dir/values"
optional='[.. | objects | select((.name // .secretName) == "late").optional] | [length, unique[]]'
same "$(query Job "$optional")" '[6,true]' "the references of the rollback's job"
same "$(query StatefulSet "$optional")" '[6,null]' "the references of a member"

step "a member has each variable once, with the user's value"
cat >"$dir/values" <<'END'
extraEnvVars:
  - {name: ETCD_INITIAL_CLUSTER_STATE, value: existing}
  - {name: MY_POD_NAME, value: own}
  - {name: ETCD_LISTEN_METRICS_URLS, value: "$(ETCD_LISTEN_METRICS_URLS),http://localhost:1"}
END
accepted -f "$dir/values"
variables='.[0].spec.template.spec.containers[0].env'
same "$(query StatefulSet "$variables"' | [.[0].name, (.[] | select(.name | test("STATE|POD|METRICS")).value)]')" \
	'["MY_POD_NAME","own","existing","http://0.0.0.0:9090,http://localhost:1"]' "the variables"
metrics='extraEnvVars[0].name=ETCD_LISTEN_METRICS_URLS,extraEnvVars[0].value=http://0.0.0.0:2381'
refused "$metrics" containerPorts.metrics
accepted --set "$metrics,containerPorts.metrics=2381"

"$HELM" template my "$module/test/e2e/kubelet/standin/etcd" --namespace default \
	--set imitate=8,replicaCount=3 | yq 'select(.kind == "StatefulSet") |
	.metadata += {namespace: "default", annotations: {"meta.helm.sh/release-name": "my"}}' >"$dir/bitnami"
# install_bitnami [NAME=VALUE...]: installs the stand-in for Bitnami's chart 8, with more variables.
install_bitnami() {
	jq '[$ARGS.positional[] | split("=") | {name: .[0], value: .[1]}] as $new |
		.spec.template.spec.containers[0].env |= map(select(.name | IN($new[].name) | not)) + $new' \
		"$dir/bitnami" --args "$@" >"$installed"
}

step "the move from Bitnami's chart checks first, and keeps each member"
install_bitnami
accepted
same "$(query Job 'map(.metadata | select(.annotations["helm.sh/hook"] == "pre-upgrade")) |
	sort_by(.annotations["helm.sh/hook-weight"]) | map(.name | ltrimstr("my-etcd-"))')" \
	'["check","keep-0","keep-1","keep-2"]' "the jobs"
fixed='.spec | [.selector, .volumeClaimTemplates] | walk(if type == "object" then to_entries | sort else . end)'
same "$(query StatefulSet ".[0] | $fixed")" "$(jq -c "$fixed" "$installed")" "the immutable fields"

step "a later upgrade keeps what the release has inherited"
query StatefulSet '.[0]' >"$installed"
grep -q jwt,priv-key "$installed" || fail "the members do not accept the tokens of the old pods"
accepted
same "$(query StatefulSet '.[0]')" "$(cat "$installed")" "the StatefulSet"
same "$(query Job length)" 1 "the number of jobs"

step "the move refuses values that would leave the cluster empty or open"
install_bitnami ETCD_CLIENT_CERT_AUTH=true ETCD_PEER_CLIENT_CERT_AUTH=true
refused nameOverride=other fullnameOverride=my-etcd
refused replicaCount=2,persistence.enabled=false replicaCount=3 \
	persistence.enabled=true auth.{client,peer}.enableAuthentication=true
jq 'del(.spec.volumeClaimTemplates) | .spec.template.spec.containers[0].image = "etcd:3.4.9"' \
	"$dir/bitnami" >"$installed"
refused auth.clusterSecret.existingSecret=s "no volumes" "etcd 3.5 first" "only after the move"

step "the move keeps the backups, and the addresses and certificates of the members"
install_bitnami ETCD_DISASTER_RECOVERY=yes ETCD_PEER_CERT_FILE=cert.pem \
	ETCD_INITIAL_ADVERTISE_PEER_URLS=https://pod.my-etcd-headless.default.svc.corp.test:7001
tls=auth.peer.secureTransport=true,auth.peer.existingSecret=certs
advice=(disasterRecovery.enabled=true clusterDomain=corp.test containerPorts.peer=7001 auth.peer.caFilename=)
refused "$tls" "${advice[@]}"
accepted --set "$tls" "${advice[@]/#/--set=}"
same "$(grep -c PEER_TRUSTED_CA "$dir/objects")" 0 "objects that need a CA file"

step "a trusted CA stays, and does not become a login"
install_bitnami ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:2379 ETCD_TRUSTED_CA_FILE=/opt/bitnami/etcd/certs/client/own.crt
tls=auth.client.secureTransport=true,auth.client.existingSecret=certs
refused "$tls,auth.client.enableAuthentication=true" auth.client.{enableAuthentication=false,caFilename=own.crt}
for upgrade in move next; do
	accepted --set "$tls,auth.client.caFilename=own.crt"
	same "$(query StatefulSet "$variables"' | map(select(.name | test("TRUSTED|CERT_AUTH")).value)')" \
		'["/certs/client/own.crt"]' "the variables after the $upgrade"
	same "$(query Job 'all(tojson | contains("ETCDCTL_CERT"))')" true "whether the jobs have a certificate"
	query StatefulSet '.[0]' >"$installed"
done

step "a cluster that is open in spite of its password moves, and keeps the secret"
install_bitnami
accepted --set auth.rbac.create=false
same "$(query Secret 'map(.metadata.name)')" '["my-etcd","my-etcd-jwt-token"]' "the secrets"
same "$(grep -c ROOT_PASSWORD "$dir/objects")" 0 "objects that use the password"
jq '.spec.replicas = 0' "$dir/bitnami" >"$installed"
refused auth.rbac.create=true "Start the old pods"

step "the move refuses each value that would lose its effect"
install_bitnami
lost=(disasterRecovery.cronjob.{command,serviceAccountName} networkPolicy.allowExternalEgress
	service.{clientPortNameOverride,enabled} volumePermissions.enabled of.a.later.chart)
refused "$(printf '%s=x,' "${lost[@]}")metrics.podMonitor.enabled=true" "${lost[@]}" metrics.podMonitor.namespace
refused 'podLabels.a=a{{ .Release.Name }},service.enabled=false' "Write podLabels" service.enabled
accepted --set service.enabled=true,defrag.enabled=false,preUpgradeJob.enabled=true,configuration=
while read -r name; do
	until grep -qE "[[ ]${name}[],]" <(sed '/^needless/q' "$module/deploy/helm/cairn/templates/_bitnami_values.tpl"); do
		[[ $name == *.* ]] || fail "cairn.knownValues lacks a value in $name"
		name=${name%.*}
	done
done < <(yq -r 'paths(type != "object" or length == 0) | join(".")' "$module/deploy/helm/cairn/values.yaml")

step "no pod starts without a variable that the old release has twice"
install_bitnami ETCD_NAME={chart,own}
refused logLevel=info ETCD_NAME updateStrategy.rollingUpdate.partition=3
install_bitnami
name='extraEnvVars[0].name=ETCD_NAME,extraEnvVars[0].value=own'
refused "$name" ETCD_NAME
accepted --set "$name,updateStrategy.rollingUpdate.partition=3"
query StatefulSet '.[0]' >"$installed"
accepted --set "$name,updateStrategy.rollingUpdate.partition=0"

step "a release of 0.7.0 with a variable twice needs two upgrades only to change a variable"
rm "$installed"
accepted
query StatefulSet "$variables"' += [{name: "ETCD_NAME", value: "own"}] | .[0] | del(.metadata.annotations)' >"$installed"
for upgrade in first next; do
	accepted --set "$name"
	same "$(query StatefulSet "$variables")" "$(jq -cs "$variables" "$installed")" "the variables of the $upgrade upgrade"
	query StatefulSet '.[0]' >"$installed"
done
refused "$name,logLevel=warn" partition=3
refused updateStrategy.type=OnDelete partition=3 rollingUpdate=null
install_bitnami

step "the move overrides no variable of a ConfigMap"
jq -n '{kind: "ConfigMap", data: {ETCD_LISTEN_METRICS_URLS: "x"}}' >"$dir/api/configmaps.options"
refused extraEnvVarsCM=options "Put ETCD_LISTEN_METRICS_URLS"
accepted --set "extraEnvVarsCM=options,$metrics,containerPorts.metrics=2381"

step "the move opens no way through the network, and closes none"
# policy NAME EGRESS
policy() { jq -n "{kind: \"NetworkPolicy\", spec: {policyTypes: [\"Egress\"], egress: $2}}" >"$dir/api/networkpolicies.$1"; }
policy deny '[]'
refused logLevel=info networkPolicy.enabled=false
policy my-etcd '[{ports: [{port: 53}]}]'
refused logLevel=info "limits egress"
accepted --set networkPolicy.enabled=false
policy my-etcd '[{}]'
accepted --set networkPolicy.allowExternal=false
same "$(query NetworkPolicy '.[0].spec | [.egress, .ingress[2].from[1].podSelector.matchExpressions[0].operator]')" \
	'[[{}],"In"]' "the policy"
