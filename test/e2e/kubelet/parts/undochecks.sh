#!/usr/bin/env bash
# An undo leaves out what would do harm today, and follows a deletion through owners and CRDs.
# Needs: alone
# shellcheck source=../lib.sh
. "$(dirname "$0")/../lib.sh"
use_namespace live
image=registry.test/busybox:1
manifests=/etc/kubernetes/manifests
on 1 cat $manifests/kube-apiserver.yaml >"$TMPDIR/apiserver.yaml"

revision() { store get none -w json | jq .header.revision; }
uid() { kubectl get "$@" -o jsonpath='{.metadata.uid}'; }
gone() { same "$(kubectl get "$@" --ignore-not-found -o name)" "" "what is left of $*"; }

# printed TEXT runs the last undo in a text. It has the flags for the connection.
printed() {
	eval "kubectl -n kube-system exec etcd-n1 -- $(grep -oE 'cairn (kube )?undo .*' <<<"$1" | tail -n 1)" 2>&1
}

api_process() { uid -n kube-system pod kube-apiserver-n1; }
is_new() {
	local now
	now=$(api_process) && [ "$now" != "$1" ] && kubectl get --raw /readyz
}

# restart_api [KEY] restarts the API server with CBOR and with one key for Secrets, or with neither.
restart_api() {
	local before flags=''
	before=$(api_process)
	if [ $# != 0 ]; then
		flags="\n    - --encryption-provider-config=/etc/kubernetes/pki/$1.json"
		flags+="\n    - --feature-gates=CBORServingAndStorage=true"
		jq -n --arg name "$1" --arg secret "$(head -c 32 /dev/urandom | base64)" '{
			apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration",
			resources: [{resources: ["secrets"],
				providers: [{aescbc: {keys: [{name: $name, secret: $secret}]}}, {identity: {}}]}]}' |
			on 1 tee "/etc/kubernetes/pki/$1.json" >/dev/null
	fi
	sed "s,^    - kube-apiserver\$,&$flags,; s,^spec:\$,&\n  terminationGracePeriodSeconds: 1," \
		"$TMPDIR/apiserver.yaml" | on 1 tee $manifests/.next >/dev/null
	on 1 mv $manifests/.next $manifests/kube-apiserver.yaml
	eventually quietly is_new "$before"
	# The manager may have lost its Lease. A changed pod starts without the kubelet's back-off.
	on 1 sed -i "/^    test: /d; s/^  labels:\$/&\n    test: after-${1:-all}/" $manifests/kube-controller-manager.yaml
}

# define KIND SCOPE VERSION
define() {
	jq -n --arg kind "$1" --arg scope "$2" --arg version "$3" '($kind | ascii_downcase + "s") as $plural | {
		apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition",
		metadata: {name: "\($plural).example.com"},
		spec: {group: "example.com", scope: $scope, names: {plural: $plural, kind: $kind}, versions: [
			{name: $version, served: true, storage: true, schema: {openAPIV3Schema: {type: "object"}}}]}}' |
		kubectl create -f -
	kubectl wait --for condition=Established "crd/${1,,}s.example.com" --timeout "${PATIENCE}s"
}

# object VERSION KIND NAMESPACE NAME [OWNER] creates one. OWNER is a Tenant or a Thing.
object() {
	local owner='[]'
	[ $# = 4 ] || owner=$(kubectl get "$5" -o json | jq '[{apiVersion, kind, name: .metadata.name, uid: .metadata.uid}]')
	kubectl create -f - <<END
{"apiVersion": "$1", "kind": "$2", "metadata": {"namespace": "$3", "name": "$4", "ownerReferences": $owner}}
END
}

# open_db TEXT creates the namespace db, whose pod writes a text to a volume.
open_db() {
	kubectl create namespace db
	kubectl -n db create -f - <<END
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers:
        - name: db
          image: $image
          command: [sh, -c, "test -e /data/file || echo $1 >/data/file; sleep 9999"]
          volumeMounts: [{name: data, mountPath: /data}]
END
	eventually quietly db_reads "$1"
}
db_reads() { same "$(kubectl -n db exec deployment/db -- cat /data/file)" "$1" "the file of db"; }
db_volume() { kubectl -n db get pvc data -o jsonpath='{.spec.volumeName}'; }

prepare() {
	restart_api key1
	define Thing Namespaced v1
	define Gadget Namespaced v1beta1
	define Tenant Cluster v1
	object example.com/v1 Thing live thing
	object v1 ConfigMap live owned thing/thing
	object example.com/v1 Tenant '' tenant
	object v1 Namespace '' rented tenant/tenant
	kubectl create namespace aged
	for namespace in rented aged; do object v1 ConfigMap $namespace settings; done
	object v1 Secret aged password
	object example.com/v1beta1 Gadget aged gadget
	contains "$(store history /registry/example.com/gadgets/aged/gadget)" "(Gadget aged/gadget)" "the history"
	same "$(store get /registry/example.com/gadgets/aged/gadget --print-value-only | od -An -tx1 -N3)" \
		" d9 d9 f7" "the start of a value in CBOR"
	open_db old
}

finished_job() {
	local at out
	kubectl create job once --image $image --dry-run=client -o json -- true |
		jq '.spec.ttlSecondsAfterFinished = 0' | kubectl create -f -
	eventually quietly gone job once
	at=$(store history /registry/jobs/live/once -w json | jq -s '.[0].revision')
	out=$(store kube undo ns/live --at "rev:$at" --yes --pause-controllers 2>&1)
	contains "$out" "Left out: jobs/once in live: finished" "the undo"
	gone job once
}

# The world moves on: db is created again, the Gadgets get a new version, and the key is retired.
make_mistakes() {
	revision >"$TMPDIR/moment"
	kubectl delete tenant/tenant namespace/aged namespace/db crd/things.example.com --timeout "${PATIENCE}s"
	eventually quietly gone namespace rented
	eventually quietly gone configmap owned
	kubectl delete crd gadgets.example.com
	define Gadget Namespaced v1
	open_db new
	kubectl patch persistentvolume "$(db_volume)" -p '{"spec": {"persistentVolumeReclaimPolicy": "Delete"}}'
	restart_api key2
	contains "$(store kube undo ns/aged 2>&1)" "Left out: secrets/password" "the preview without a live Secret"
	object v1 Secret live newer
}

several_namespaces() {
	local out status=0
	out=$(store kube undo ns/aged ns/rented)
	contains "$out" "its kubelet doubles" "the preview"
	out=$(printed "$out") || status=$?
	echo "$out"
	same $status 1 "the exit code of an incomplete undo"
	same "$(grep -c '^Pausing' <<<"$out")" 1 "the number of pauses"
	contains "$out" "secrets/password in aged: no live object of this kind has the key k8s:enc:aescbc:v1:key1:" "the undo"
	contains "$out" "gadgets.example.com no longer has the version v1beta1" "the undo"
	contains "$out" "left out 2 objects" "the undo"
	kubectl get tenant tenant
	for namespace in rented aged; do kubectl -n $namespace get configmap settings; done
}

volume_in_use() {
	local claim volume out undo
	claim=$(uid -n db pvc data) volume=$(db_volume)
	undo=(undo /registry/persistentvolumeclaims/db/data --at "rev:$(<"$TMPDIR/moment")" --changed --yes)
	out=$(store kube undo ns/db --at "rev:$(<"$TMPDIR/moment")" --changed 2>&1)
	contains "$out" "would delete the volume $volume," "the preview"
	if out=$(store "${undo[@]}" 2>&1); then fail "the undo has replaced the claim: $out"; fi
	same "$(uid -n db pvc data)" "$claim" "the claim"
	db_reads new
	eval "$(grep -o 'kubectl patch .*' <<<"$out")"
	store "${undo[@]}"
	kubectl -n db delete pods --all
	eventually quietly db_reads old
	# The controller of volumes may notice the change only at its next periodic check.
	kubectl wait "persistentvolume/$volume" --for 'jsonpath={.status.phase}=Released' --timeout "${PATIENCE}s"
	same "$(<"$LAB/n1/lib/volumes/$volume/file")" new "the file in the newer volume"
}

deleted_definition() {
	local out
	out=$(store history /registry/apiextensions.k8s.io/ --prefix --deleted --include '*/things.*' 2>&1)
	out=$(printed "$out")
	echo "$out"
	out=$(printed "$(grep -e --pause-controllers <<<"$out" | tail -n 1)") || fail "$out"
	contains "$out" "Done: 3 objects." "the undo"
	kubectl get thing/thing configmap/owned
}

# The last restart has no key at all: only the newer Secret may need one.
is_sound() {
	local kinds
	kinds=$(kubectl api-resources --verbs list -o name | paste -s -d ,)
	kubectl get "$kinds" --all-namespaces -o name >/dev/null
	kubectl delete secret newer
	restart_api
	kubectl get "$kinds" --all-namespaces -o name >/dev/null
	kubectl get thing/thing configmap/owned tenant/tenant namespace/rented
	db_reads old
}

check "the cluster has encrypted Secrets, CBOR, owners and a volume" prepare
check "a finished job does not run again" finished_job
check "objects are deleted, and the cluster changes" make_mistakes
check "two namespaces come back in one pause, with an owner, and without unreadable objects" several_namespaces
check "a volume in use stays" volume_in_use
check "a CRD comes back with its objects, and with what they have owned" deleted_definition
check "each kind can be listed, and a restarted API server gets ready" is_sound
