#!/usr/bin/env bash
# Runs all use cases against clusters of real members and prints the result of each.
#
#   test/e2e/usecases/run.sh                builds the server of this tree; CAIRN_BIN=... takes another binary
#   test/e2e/usecases/run.sh -run 'Lock|Scripts/lock'   runs some
set -uo pipefail
cd "$(dirname "$0")" || exit 1
. ../packages.sh
for tool in curl jq openssl nginx gunicorn systemctl:systemd javac:default-jdk-headless; do # PROGRAM[:PACKAGE]
	command -v "${tool%:*}" >/dev/null || need "${tool#*:}" || {
		echo "FAIL: the use cases need ${tool#*:}" >&2
		exit 1
	}
done
"${GO:-go}" test -tags e2e . -count 1 -v -timeout 30m "$@" | grep -v '^=== '
