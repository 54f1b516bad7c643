#!/usr/bin/env bash
# Deletes objects and namespaces below a real control plane, and brings them back. Arguments go to "go test".
set -euo pipefail
cd "$(dirname "$0")"
. ../../controlplane/install.sh
if [ -z "${HELM:-}" ]; then
	export HELM=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/helm-4/bin/helm
	[ -x "$HELM" ] || micromamba create -q -y -p "${HELM%/bin/helm}" \
		--override-channels -c conda-forge kubernetes-helm=4
fi
exec "${GO:-go}" test -tags e2e -count 1 -v -timeout 45m . "$@"
