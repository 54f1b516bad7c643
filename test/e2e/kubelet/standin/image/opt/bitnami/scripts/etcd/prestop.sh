#!/bin/sh
# Removes the member of this pod, and logs that on the volume.
set -eu
export ETCDCTL_USER="${ETCD_ROOT_PASSWORD:+root:$ETCD_ROOT_PASSWORD}" ETCDCTL_DIAL_TIMEOUT=20s
id=$(etcdctl member list | grep ", $ETCD_NAME," | cut -d , -f 1)
echo "$id" >/bitnami/etcd/hook-has-run # for the test
etcdctl member remove "$id" >/bitnami/etcd/member_removal.log
