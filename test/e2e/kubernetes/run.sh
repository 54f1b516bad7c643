#!/usr/bin/env bash
# Deletes objects and namespaces below a real control plane, and brings them back. Arguments go to "go test".
set -euo pipefail
cd "$(dirname "$0")"
. ../../controlplane/install.sh
exec "${GO:-go}" test -tags e2e -count 1 -v -timeout 45m . "$@"
