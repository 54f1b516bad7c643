#!/usr/bin/env bash
# kubeadm grows the control plane to three machines, upgrades the store, and removes a member.
# Needs: machines
# shellcheck source=../lib.sh
. "$(dirname "$0")/../lib.sh"
use_namespace kubeadm

has_voters() { same "$(store ctl member list | grep -c 'started, .*false$')" "$1" voters; }

grow() {
	join_machine "$1"
	has_voters "$1"
}

runs_image() {
	same "$(kubectl -n kube-system get pod etcd-n1 \
		-o jsonpath='{.spec.containers[0].image} {.status.containerStatuses[0].ready}')" \
		"registry.test/etcd:$1 true" "the store of n1"
}

upgrade() {
	local old new
	old=$(<"$LAB/packages/etcd-tag")
	new=${old%%-*}-cairn.99.0.0.release
	on 1 ctr -n k8s.io images tag "registry.test/etcd:$old" "registry.test/etcd:$new"
	kubectl -n kube-system get configmap kubeadm-config -o json | sed "s/$old/$new/" |
		kubectl replace -f -
	cat >"$LAB/upgrade.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: UpgradeConfiguration
apply:
  kubernetesVersion: $(kubeadm version -o short)
  forceUpgrade: true
  imagePullPolicy: Never
  patches: {directory: /etc/kubernetes/patches}
  skipPhases: [preflight, kubelet-config, addon]
END
	on 1 kubeadm upgrade apply --config "$LAB/upgrade.yaml"
	eventually quietly runs_image "$new"
	has_voters 3
}

leave() {
	on 3 kubeadm reset phase remove-etcd-member
	has_voters 2
	kubectl create configmap after-the-reset
}

check "a second machine joins" grow 2
check "a third machine joins" grow 3
check "kubeadm upgrade apply replaces the image" upgrade
check "kubeadm reset removes a member" leave
