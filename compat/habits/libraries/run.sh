#!/usr/bin/env bash
# Runs the tested client libraries beside concurrent writers and through cuts, as root on Debian.
# CAIRN_BIN and ETCD_PROGRAM name the servers: ".ci/run libraries" builds them.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=/dev/null
. test/e2e/packages.sh
: "${CAIRN_BIN:?}" "${ETCD_PROGRAM:?}"
need iproute2 python3-etcd3 python3-etcd3gw python3-etcd

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
npm install --silent --ignore-scripts --no-audit --prefix "$work" etcd3@1.1.2 node-etcd@7.0.0
go build -C test/e2e/clients/goclient2 -o "$work/watcher" ./watcher
NODE_PATH=$work/node_modules go test -C compat -count 1 ./habits -run Libraries \
	-go-v2 "$work/watcher" "$@"
