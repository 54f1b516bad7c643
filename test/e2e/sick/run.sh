#!/usr/bin/env bash
# Runs Kubernetes, other clients, tools and proxies beside a sick member, as root on Debian.
# CAIRN_PROGRAM, ETCD_PROGRAM and ETCDCTL_PROGRAM name the programs: ".ci/run sick" builds them.
# KUBERNETES may name a folder with kube-apiserver. Arguments go to "go test".
set -euo pipefail
cd "$(dirname "$0")"
. ../packages.sh
: "${CAIRN_PROGRAM:?}" "${ETCD_PROGRAM:?}" "${ETCDCTL_PROGRAM:?}"
need iproute2 strace python3-etcd3

cache=${XDG_CACHE_HOME:-$HOME/.cache}/cairn
. ../../controlplane/install.sh
export NODE_PATH=$cache/etcd3-1.1.2/node_modules
[ -d "$NODE_PATH/etcd3" ] ||
	npm install --silent --ignore-scripts --no-audit --prefix "${NODE_PATH%/*}" etcd3@1.1.2

exec "${GO:-go}" test -tags e2e -count 1 -v -timeout 60m . "$@"
