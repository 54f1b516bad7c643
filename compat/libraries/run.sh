#!/usr/bin/env bash
# Installs etcd's libraries for Python, Node.js, Java and Rust, and runs them, as root on Debian.
# CAIRN_BIN and ETCD_PROGRAM name the servers: ".ci/run libraries" builds them.
# The arguments go to the test of the faults, for example: -libraries jetcd -run /frozen
set -euo pipefail
cd "$(dirname "$0")"
: "${CAIRN_BIN:?}" "${ETCD_PROGRAM:?}"
. ./install.sh
install_python
install_node
install_java
install_rust

need iproute2
unshare --net ./default_port.sh
CAIRN_PYTHON=$installed/python/env/bin/python CAIRN_NODE_MODULES=$installed/node/node_modules \
	go test -C ../.. -count 1 -tags e2e ./docs -run ProgramsOfASecureCluster
# The scenes mostly wait, for elections and for the renewals of leases.
go test -count 1 -v -parallel 3 . -installed "$installed" "$@"
