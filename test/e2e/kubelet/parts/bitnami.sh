#!/usr/bin/env bash
# A release of Bitnami's chart 12 with etcd 3.6 moves to cairn, under a ResourceQuota.
# Needs: dns etcd alone
# shellcheck disable=SC2154 # release.sh sets $chart
# shellcheck source=../moving.sh
. "$(dirname "$0")/../moving.sh"
right=("$chart" --reset-then-reuse-values --set "nameOverride=etcd,image.registry=registry.test")
command=$(printed helm nameOverride=etcd)

begin() {
	set_quota
	begin_with "$standin/etcd" --set replicaCount=3
}

wrong_values() {
	refused "Bitnami's image" "${right[@]}" --set image.repository=bitnamilegacy/etcd
	refused --reset-then-reuse-values "$chart" --reuse-values
	refused fullnameOverride=my-etcd "$chart" --reset-then-reuse-values
	helm upgrade my "$chart" --reset-then-reuse-values --set fullnameOverride=my-etcd --dry-run=server
	refused replicaCount=3 "$chart" --set nameOverride=etcd
	refused auth.peer.secureTransport=false "${right[@]}" --set auth.peer.secureTransport=true
	refused "Replace configuration" "${right[@]}" --set configuration=text
	refused "Change command" "${right[@]}" --set 'command={/bin/bash,-c,etcd}'
}

unfit_cluster() {
	local id
	refused my-etcd-check "${right[@]}" --set auth.rbac.create=false
	contains "$(kubectl logs job/my-etcd-check)" auth.rbac.create=true "the log of the job"
	eventually quietly ctl member add absent --learner --peer-urls http://127.0.0.1:1
	id=$(ctl member list | grep unstarted | cut -d , -f 1)
	refused my-etcd-check "${right[@]}"
	contains "$(kubectl logs job/my-etcd-check)" "has never been started" "the log of the job"
	ctl member remove "$id"
}

etcd_gives_up() { logs_say 2 "failed to create snapshot directory"; }

there_and_back() {
	helm rollback my 1
	eventually quietly etcd_gives_up
	eventually quietly ctl put during rollback
	helm rollback my --wait --timeout "${PATIENCE}s"
	whole 3
}

roll_back() {
	while_writing rollback there_and_back
	nothing_is_lost
}

later_upgrade() {
	local before
	before=$(kubectl get statefulset my-etcd -o 'jsonpath={.spec}')
	refused fullnameOverride=my-etcd "$chart" --set replicaCount=3
	upgrade --set disasterRecovery.enabled=true
	same "$(kubectl get statefulset my-etcd -o 'jsonpath={.spec}')" "$before" "the StatefulSet"
	kubectl exec my-etcd-0 -- cairn upgrade finish --user "root:$(password)" --dial-timeout 30s
}

single_member() {
	uninstall
	kubectl delete secret my-etcd
	begin_with "$standin/etcd" --set auth.rbac.create=false
	move 1 "$command"
}

check "three etcds with users begin" begin
check "wrong values change nothing" wrong_values
check "a cluster that fails the check stays as it is" unfit_cluster
check "helm upgrade moves it, and loses no write" move 3 "$command"
check "a rollback stops at one pod, and a second one repairs that" roll_back
check "a later upgrade keeps what the release has inherited" later_upgrade
check "a single member without users moves" single_member
uninstall >/dev/null
