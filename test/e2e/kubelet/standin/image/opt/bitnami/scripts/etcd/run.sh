#!/bin/sh
# Starts a real etcd. With a password, the first pod of a new cluster turns authentication on.
# As in the original, it adds no role root, and a password that comes later leaves the store open.
set -eu
password=${ETCD_ROOT_PASSWORD:-$(cat "${ETCD_ROOT_PASSWORD_FILE:-/dev/null}")}
unset ETCD_ROOT_PASSWORD
if [ -n "$password" ] && [ "${ETCD_NAME##*-}" = 0 ] && [ ! -d "$ETCD_DATA_DIR/member" ]; then
	{
		until etcdctl user grant-role root root; do etcdctl user add "root:$password" || sleep 1; done
		etcdctl auth enable
	} &
fi
mkdir -p "$ETCD_DATA_DIR"
touch "$ETCD_DATA_DIR/member_id" /bitnami/etcd/member_removal.log # as after a restart of all pods
exec etcd
