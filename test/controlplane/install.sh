# shellcheck shell=bash
# Sets KUBERNETES to a folder with kube-apiserver and kubectl, unless it is set. Needs micromamba.
if [ -z "${KUBERNETES:-}" ]; then
	export KUBERNETES=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/control-plane-1.34/bin
	[ -d "$KUBERNETES" ] || micromamba create -q -y -p "${KUBERNETES%/bin}" \
		--override-channels -c conda-forge kubernetes-server=1.34 kubernetes-client=1.34
fi
