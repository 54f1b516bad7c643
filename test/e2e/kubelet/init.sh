#!/usr/bin/env bash
# Follows docs/guide/control-plane.md on n1, and adds local volumes that bind at their first pod.
# shellcheck source=lib.sh
. "$(dirname "$0")/lib.sh"

cat >"$LAB/kubeadm.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o short)
imageRepository: registry.test
controlPlaneEndpoint: 10.9.0.1:6443
controllerManager:
  extraArgs:
    # In a large cluster, the nodes learn late that a pod ends. Here they would be first by luck.
    - {name: endpointslice-updates-batch-period, value: 1s}
etcd:
  local:
    imageRepository: registry.test
    imageTag: $(<"$LAB/packages/etcd-tag")
    extraArgs:
      - {name: history-keep, value: 24h}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
patches: {directory: /etc/kubernetes/patches}
nodeRegistration: {imagePullPolicy: Never, taints: []}
skipPhases: [preflight, addon/kube-proxy$([[ $NEEDS == *dns* ]] || echo ", addon/coredns")]
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {KubeletInUserNamespace: true}
protectKernelDefaults: true # so it writes no setting of the kernel
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: [none] # kubeadm drops an empty list
oomScoreAdj: 0
failSwapOn: false
makeIPTablesUtilChains: false
localStorageCapacityIsolation: false
evictionHard:
  {memory.available: 0%, nodefs.available: 0%, nodefs.inodesFree: 0%, imagefs.available: 0%}
imageGCHighThresholdPercent: 100
END
[[ $NEEDS != *unmoved* ]] || sed -i '/^etcd:/,/history-keep/d' "$LAB/kubeadm.yaml"
on 1 kubeadm init --config "$LAB/kubeadm.yaml"

if [[ $NEEDS == *dns* ]]; then
	kubectl -n kube-system patch configmap coredns \
		-p '{"data": {"Corefile": ".:53 {\nhealth\nready\nkubernetes cluster.local\n}\n"}}'
	kubectl -n kube-system scale deployment coredns --replicas 1
fi

mkdir -p "$LAB"/n1/lib/volumes/v{1..80}
jq -n '{apiVersion: "storage.k8s.io/v1", kind: "StorageClass",
	metadata: {name: "local", annotations: {"storageclass.kubernetes.io/is-default-class": "true"}},
	provisioner: "kubernetes.io/no-provisioner", volumeBindingMode: "WaitForFirstConsumer"},
	(range(1; 81) | {apiVersion: "v1", kind: "PersistentVolume", metadata: {name: "v\(.)"}, spec: {
		capacity: {storage: "8Gi"}, accessModes: ["ReadWriteOnce"], storageClassName: "local",
		local: {path: "/var/lib/volumes/v\(.)"},
		nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [
			{key: "kubernetes.io/hostname", operator: "In", values: ["n1"]}]}]}}}})' |
	kubectl create -f -

kubectl wait --for condition=Ready node/n1 --timeout "${PATIENCE}s"
eventually quietly kubectl get serviceaccount default
if [[ $NEEDS == *dns* ]]; then
	kubectl -n kube-system rollout status deployment coredns --timeout "${PATIENCE}s"
fi
