#!/usr/bin/env bash
# Three pods under a ResourceQuota, with the user's variables and mounts: a late founding, the jobs,
# and a switch to the standby with and without the store.
# Needs: dns alone
# shellcheck source=../release.sh
. "$(dirname "$0")/../release.sh"
store=$LAB/n1/lib/archives values=$(mktemp)
mkdir -m 777 "$store"
cat >"$values" <<'END'
replicaCount: 3
foundUntil: "2020-01-01T00:00:00Z"
resources: {requests: {cpu: 10m, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi}}
archive: {url: $(STORE)/first, encrypt: false}
extraEnvVarsCM: options
extraEnvVars:
  - {name: ETCD_WAL_DIR, value: /bitnami/etcd/log}
  - {name: ETCDCTL_DIAL_TIMEOUT, value: 20s}
  - {name: GOMEMLIMIT, valueFrom: {resourceFieldRef: {containerName: etcd, resource: limits.memory}}}
extraVolumes: [{name: store, hostPath: {path: /var/lib/archives}}]
extraVolumeMounts: [{name: store, mountPath: /store}]
END

# upgrade_all VALUES also runs the command that the notes of the release print.
upgrade_all() {
	helm upgrade my "$chart" --reuse-values --set "$1" | grep 'kubectl delete pod' | bash -e
	rolled_out
}

found_late() {
	set_quota
	kubectl create configmap options --from-literal STORE=/store \
		--from-literal ETCDCTL_COMMAND_TIMEOUT=20s
	install -f "$values" --no-hooks --wait=hookOnly
	eventually quietly logs_say 0 "permission has ended"
	upgrade_all "foundUntil=$(date -u -d 1hour +%FT%TZ)"
	eventually quietly ctl put greeting hello
	whole 3
}

run_jobs() {
	upgrade --set disasterRecovery.enabled=true
	back_up
	helm rollback my --wait --timeout "${PATIENCE}s"
}

follows() { contains "$(kubectl logs "my-cairn-$1" -c restore)" "following: revision" "pod $1"; }

# become_standby FROM TO replaces the release by a standby of its archive.
become_standby() {
	local i
	eventually quietly compgen -G "$store/$1/*/base/*/done"
	uninstall
	install -f "$values" --wait=hookOnly \
		--set "startFromArchive.url=\$(STORE)/$1,startFromArchive.follow=true,archive.url=/store/$2"
	for i in 0 1 2; do eventually quietly follows $i; done
}

promote() {
	become_standby first second
	kubectl exec my-cairn-0 -c restore -- \
		cairn archive promote --force --archive /store/first --archive-key-file none
	whole 3
}

finish() {
	become_standby second third
	rm -r "$store/second"
	upgrade_all startFromArchive.finish=true
	whole 3
	upgrade --set initialClusterState=existing
	whole 3
}

recover() {
	lose_from 1
	eventually quietly logs_say 1 "without a majority"
	upgrade --set recoverFrom=my-cairn-0
	whole 3
}

check "a later foundUntil reaches all pods" found_late
check "the jobs run under the quota" run_jobs
check "a promotion starts the standby" promote
check "without the store, finish starts the standby" finish
check "recoverFrom works with these values" recover
uninstall >/dev/null
