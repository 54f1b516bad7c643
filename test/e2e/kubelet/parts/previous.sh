#!/usr/bin/env bash
# The chart and the image of the latest release begin a cluster with a backup. Today's upgrade it.
# Needs: dns previous
# shellcheck source=../release.sh
. "$(dirname "$0")/../release.sh"

# That chart cannot wait for the claim of the backups.
install_previous() {
	chart=$LAB/packages/previous/helm/cairn install --wait=hookOnly --set "$1"
	rolled_out
}

begin_with_a_backup() {
	install_previous disasterRecovery.enabled=true
	eventually quietly ctl put greeting hello
	back_up
	uninstall
	install_previous "replicaCount=3,disasterRecovery.enabled=true,$(from_backup)"
	whole 3
}

upgrade_it() {
	# shellcheck disable=SC2119 # no new value
	upgrade
	whole 3
	contains "$(kubectl exec my-cairn-0 -- cairn --version)" "$(cairn --version)" "the version"
}

lose_one() {
	lose_from 2
	whole 3
}

check "the previous release begins with a backup" begin_with_a_backup
check "helm upgrade --reuse-values keeps its data and users" upgrade_it
check "a pod with a lost volume joins by itself" lose_one
