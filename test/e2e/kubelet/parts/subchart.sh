#!/usr/bin/env bash
# A parent chart replaces Bitnami's chart 8 with etcd 3.5, whose pods remove their members at the end.
# Needs: dns etcd alone
# shellcheck disable=SC2154 # release.sh sets $chart
# shellcheck source=../moving.sh
. "$(dirname "$0")/../moving.sh"
cd "$(mktemp -d)" || exit
for parent in old unnamed PARENT; do
	cp -r "$standin/parent" $parent
	mkdir $parent/charts
done
cp -r "$standin/etcd" old/charts
cp "$chart" unnamed/charts
cp "$chart" PARENT/charts
printed helm 'alias: etcd' >>PARENT/Chart.yaml

# move_parent USERS
move_parent() {
	local i application
	begin_with ./old --set "etcd.auth.rbac.create=$1"
	application=$(kubectl get configmap application -o 'jsonpath={.metadata.uid} {.data}')
	refused "Bitnami's image" ./PARENT
	refused "the alias etcd" ./unnamed
	move 3 "$(printed helm ./PARENT)"
	for i in 0 1 2; do test -s "$(volume_of "data-my-etcd-$i")/hook-has-run"; done
	helm upgrade my ./PARENT --wait --timeout "${PATIENCE}s"
	same "$(kubectl get configmap application -o 'jsonpath={.metadata.uid} {.data}')" \
		"$application" "the object of the parent"
}

for users in false true; do
	check "the subchart moves, and loses no write (users: $users)" move_parent $users
	uninstall >/dev/null
done
