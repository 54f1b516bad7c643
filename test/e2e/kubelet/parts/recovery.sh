#!/usr/bin/env bash
# A release with three members loses one volume, then two, and then all.
# Needs: dns
# shellcheck source=../release.sh
. "$(dirname "$0")/../release.sh"

begin() {
	install --set replicaCount=3
	ctl put greeting hello
}

lose_one() {
	kubectl delete pvc data-my-cairn-0 --wait=false
	kubectl delete pod my-cairn-0
	eventually quietly kubectl wait --for condition=Ready pod/my-cairn-0
	whole 3
}

lose_two() {
	lose_from 1
	eventually quietly logs_say 1 "without a majority"
	upgrade --set recoverFrom=my-cairn-0
	whole 3
}

# The values of this upgrade still have recoverFrom.
add_backups() {
	upgrade --set disasterRecovery.enabled=true
	back_up
	has_voters 3
}

lose_all() {
	local i
	# As if the hour after the installation had passed.
	kubectl set env statefulset my-cairn "ETCD_FOUND_UNTIL=$(date -u +%FT%TZ)"
	lose_from 0
	for i in 0 1 2; do
		eventually quietly logs_say $i "permission has ended"
		contains "$(anonymous "$(address_of $i)")" "permission has ended" "a put to pod $i"
	done
	same "$(kubectl get statefulset my-cairn -o jsonpath='{.status.availableReplicas}')" 0 "ready pods"
}

restore() {
	uninstall
	install --set "replicaCount=3,disasterRecovery.enabled=true,$(from_backup)"
	whole 3
}

check "a release with three members begins" begin
check "a pod with a lost volume joins by itself" lose_one
check "recoverFrom recovers from two lost volumes" lose_two
check "a later upgrade removes no member" add_backups
check "without any volume, the pods wait" lose_all
check "a new installation restores the backup" restore
