#!/usr/bin/env bash
# The life of a release with three members, while a client writes through the service.
# Needs: dns
# shellcheck source=../writer.sh
. "$(dirname "$0")/../writer.sh"

install_with_backups() {
	install --set replicaCount=3,disasterRecovery.enabled=true
	ctl put greeting hello
	whole 3
}

roll_back() {
	helm rollback my --wait --timeout "${PATIENCE}s"
	rolled_out
}

resize() {
	while_writing "to$1" upgrade --set "replicaCount=$1"
	whole "$1"
}

check "helm install --wait works with backups" install_with_backups
check "an upgrade fails no call" no_call_fails upgrade upgrade --set maxProcs=2
check "a rollback fails no call" no_call_fails rollback roll_back
check "3 members become 5" resize 5
check "5 members become 3" resize 3
check "no acknowledged write is lost" nothing_is_lost
