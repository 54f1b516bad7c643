#!/usr/bin/env bash
# Undo below a real control plane brings a namespace with running pods back.
# Needs: alone
# shellcheck source=../lib.sh
. "$(dirname "$0")/../lib.sh"
use_namespace shop
image=registry.test/busybox:1

has_started() { same "$(kubectl exec db-0 -- cat /data/starts | wc -l)" "$1" "the starts of db-0"; }

open_shop() {
	kubectl create job once --image $image -- echo ran
	kubectl run bare --image $image -- sh -c 'trap exit TERM; while sleep 1; do :; done'
	kubectl create -f - <<END
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: db
          image: $image
          command: [sh, -c, "date >>/data/starts; sleep 9999"]
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
END
	kubectl wait --for condition=complete job/once --timeout "${PATIENCE}s"
	eventually quietly has_started 1
}

bring_back() {
	kubectl delete namespace shop --timeout "${PATIENCE}s"
	store kube undo ns/shop --yes --pause-controllers
	eventually quietly has_started 2
	eventually quietly kubectl exec bare -- true
	kubectl wait --for condition=complete job/once --timeout 0
	same "$(kubectl get pods -l job-name=once -o name)" "" "the new pods of the finished job"
}

check "a namespace has running pods" open_shop
check "after the undo, the pods run again and find their files" bring_back
