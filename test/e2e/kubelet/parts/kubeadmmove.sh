#!/usr/bin/env bash
# Three machines of kubeadm move from etcd to cairn by the steps of the guide, beside a writer.
# Needs: machines etcd unmoved
# shellcheck source=../lib.sh
. "$(dirname "$0")/../lib.sh"
use_namespace move
written=$(mktemp) writing=$(mktemp) progress=$LAB/logs/migrate.log

as_operator() { on 1 bash -ec "$(printed control-plane ETCDCTL_CACERT); $1"; }

prepare() {
	local n
	for n in 2 3; do join_machine $n; done
	for n in 1 2 3; do
		printed control-plane runAsUser | on $n tee /etc/kubernetes/patches/etcd+strategic.yaml
	done
	contains "$(as_operator "$(printed control-plane --check)")" "The move is possible" "the check"
}

write_on() {
	local i
	for ((i = 0; ; i++)); do
		[ -e "$writing" ] || return 0
		kubectl create configmap "w$i" -o name --request-timeout 5s \
			--server "https://10.9.0.$((i % 3 + 1)):6443" >>"$written" || true
		sleep 0.3
	done
}

move() {
	local step n guide stored
	trap 'rm -f "$writing"' EXIT
	write_on &
	as_operator "cairn migrate cluster" >"$progress" 2>&1 &
	guide=$!
	for step in 1 2 3; do
		eventually quietly grep "^Step $step of 3" "$progress" || fail "$(cat "$progress")"
		n=$(sed -n "s/^Step $step of 3: n\(.\).*/\1/p" "$progress")
		on "$n" bash -ec "$(printed control-plane 'set image')"
	done
	eventually quietly grep "All members run cairn" "$progress" || fail "$(cat "$progress")"
	wait $guide
	rm "$writing"
	wait
	test -s "$written"
	for n in 1 2 3; do eventually quietly kubectl get --raw /readyz --server "https://10.9.0.$n:6443"; done
	stored=$(kubectl get configmaps -o name | sort)
	same "$(sort "$written" | comm -23 - <(echo "$stored"))" "" "the lost objects"
}

# The upgrade writes the manifest anew, and the new flag proves that.
upgrade_node() {
	local lines
	lines=$(printed control-plane dataDir)$'\n    extraArgs: [{name: history-keep, value: 24h}]'
	kubectl -n kube-system get configmap kubeadm-config -o json | jq --arg lines "$lines" \
		'.data.ClusterConfiguration |= sub("etcd:\n  local:\n    dataDir: [^\n]*"; $lines)' |
		kubectl replace -f -
	on 2 kubeadm upgrade node phase control-plane --patches /etc/kubernetes/patches
	on 2 grep history-keep /etc/kubernetes/manifests/etcd.yaml
	contains "$(as_operator "cairn migrate cluster --check")" "All members run cairn" "the members"
	as_operator "cairn upgrade finish"
	kubectl create configmap after-the-move
}

check "three machines run etcd, and pass the check" prepare
check "they move to cairn, and lose no object" move
check "kubeadm upgrade keeps cairn" upgrade_node
