#!/usr/bin/env bash
# Installs what guides.sh needs, builds the packages, and runs it. Arguments name its parts.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=/dev/null
. test/e2e/packages.sh
need mmdebstrap iproute2 iptables curl jq

cache=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/guides
mkdir -p "$cache"
[ -x "$cache/tools/bin/kubeadm" ] ||
	micromamba create -q -y -p "$cache/tools" --override-channels -c conda-forge \
		podman runc kubernetes-{server,node,client}=1.34 kubernetes-helm
go build -o "$cache/tools/bin/" filippo.io/age/cmd/age filippo.io/age/cmd/age-keygen
included=systemd-sysv,dbus,etcd-server,etcd-client,procps,gunicorn,curl
debian=$cache/debian-$included.tar
if [ ! -f "$debian" ]; then
	mmdebstrap --variant=apt --include="$included" bookworm "$cache/part.tar"
	mv "$cache/part.tar" "$debian"
fi
packages=$(mktemp -d)
trap 'rm -rf "$packages"' EXIT
go run ./deploy/dist -out "$packages" -platforms linux/amd64
test/e2e/dist/guides.sh "$packages" "$cache/tools" "$debian" "$@"
