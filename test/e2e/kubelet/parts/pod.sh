#!/usr/bin/env bash
# A release with one member: its users, its backups, and the commands of the manual in its pod.
# Needs: dns
# shellcheck source=../release.sh
. "$(dirname "$0")/../release.sh"

# first_answer calls the pod from its start on, and not only when the service has it.
first_answer() {
	local out address
	eventually quietly kubectl wait --for 'jsonpath={.status.podIP}' pod/my-cairn-0
	address=$(address_of 0)
	# shellcheck disable=SC2329 # eventually calls it
	answers() { out=$(anonymous "$address") && [[ $out == '{'* ]]; }
	LONGEST_PAUSE=0.05 eventually answers || fail "no answer: $out"
	contains "$out" "user name is empty" "the first answer to a put without a user"
}

closed_without_hooks() {
	install --no-hooks --wait=hookOnly
	first_answer
	rolled_out
	eventually quietly ctl put greeting hello
}

add_backups() {
	upgrade --set disasterRecovery.enabled=true
	back_up
	cairn utl snapshot status "$(volume_of my-cairn-snapshotter)"/backup-*.db
	upgrade --set disasterRecovery.cronjob.resources.requests.cpu=10m
}

in_pod() { kubectl exec my-cairn-0 -- cairn "$@" --user "root:$(password)"; }

large_undo() {
	local i revision
	for i in {1..8}; do head -c 750000 /dev/urandom | base64 -w 0 | ctl put "app/$i"; done
	revision=$(ctl get greeting -w json | jq .header.revision)
	ctl del app/ --prefix
	in_pod undo app/ --at "rev:$revision" --yes
	same "$(ctl get app/ --prefix --keys-only | grep -c app/)" 8 "the keys after the undo"
}

no_false_warning() {
	local log
	log=$(kubectl logs my-cairn-0)
	contains "$log" "ready to serve" "the log"
	same "$(grep -E 'chmod|file permission|unrecognized' <<<"$log")" "" "the warnings"
}

# Other parts use the node meanwhile, so the drain only checks whether it may evict this pod.
drain_accepts() {
	local node
	node=$(kubectl get pod my-cairn-0 -o 'jsonpath={.spec.nodeName}')
	kubectl label pod my-cairn-0 drained=yes
	contains "$(kubectl drain "$node" --pod-selector drained=yes --dry-run=client 2>&1)" \
		"drained (dry run)" "the output of the drain"
}

# For one hour after the installation, an empty pod may found the cluster again.
closed_after_a_loss() {
	lose_from 0
	first_answer
}

check "without its hooks, the release serves nobody without a user" closed_without_hooks
check "the pod does not warn of the files that the chart gives it" no_false_warning
check "undo works in the pod, also for more than fits into its memory" large_undo
check "kubectl drain needs no flag for the pod" drain_accepts
check "helm upgrade --wait adds backups" add_backups
check "a cluster that is founded again is not open" closed_after_a_loss
