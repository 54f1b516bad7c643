# shellcheck shell=bash
# Functions for the scripts of a trial. NS is its namespace, and $HOME/$NS the folder of its volume.
set -o pipefail
k() { kubectl -n "$NS" "$@"; }
helm() { "$HELM" -n "$NS" "$@"; }
field() { k get "$1" -o "jsonpath={$2}"; }
await() { k wait "$1" --for "jsonpath={$2}${3:+=$3}" --timeout=5m; }
equal() { [ "$1" = "$2" ] || { echo "got '$1', want '$2'" && false; }; }

# volume POLICY binds the claim data-pg-0 to a folder with a file.
volume() {
	echo orders >"$HOME/$NS/file"
	k create -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $NS}
spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, storageClassName: $NS,
  persistentVolumeReclaimPolicy: $1, hostPath: {path: $HOME/$NS}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-pg-0}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: $NS}
END
	await pvc/data-pg-0 .status.phase Bound
}

# database starts a StatefulSet on that claim. An empty volume waits for the next claim.
database() {
	volume Retain
	k create -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {name: $NS-empty}
spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, storageClassName: $NS,
  hostPath: {path: $HOME/$NS-empty}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pg}
spec:
  selector: {matchLabels: {app: pg}}
  template: {metadata: {labels: {app: pg}}, spec: {containers: [{name: c, image: none}]}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, storageClassName: $NS}
END
	await sts/pg .status.replicas 1
}

has_files() {
	local pv
	pv=pv/$(field pvc/data-pg-0 .spec.volumeName)
	equal "$(<"$(field "$pv" .spec.hostPath.path)/file")" orders
	equal "$(field pvc/data-pg-0 .status.phase)$(field "$pv" .status.phase)" BoundBound
	equal "$(field pvc/data-pg-0 ..deletionTimestamp)$(field "$pv" ..deletionTimestamp)" ""
}

# define KIND creates a CRD.
define() {
	local plural=${1,,}s
	k create -f - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: $plural.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: $plural, kind: $1}
  versions:
  - {name: v1, served: true, storage: true, subresources: {status: {}},
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
END
	await "crd/$plural.example.com" '.status.conditions[?(@.type=="Established")].status' True
}

pool() {
	define Pool
	k create -f - <<<'{"apiVersion": "example.com/v1", "kind": "Pool", "metadata": {"name": "p"},
		"spec": {"size": 1}}'
}

# operate is one round of an operator that acts only on a higher generation.
operate() {
	local generation observed
	generation=$(field pool/p .metadata.generation)
	observed=$(field pool/p .status.observedGeneration)
	((generation > ${observed:-0})) || return 0
	field pool/p .spec.size >"$HOME/$NS/size"
	k patch pool/p --subresource status --field-manager operator --type merge \
		-p "status: {observedGeneration: $generation}"
}

# register NAME [SPEC] creates a Node, as a kubelet does.
register() {
	k create --field-manager kubelet -f - <<END
apiVersion: v1
kind: Node
metadata: {name: $1}
spec: {${2:-}}
status: {conditions: [{type: Ready, status: "True"}]}
END
	await "node/$1" .spec.podCIDR
}
