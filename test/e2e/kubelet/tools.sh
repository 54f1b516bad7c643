# shellcheck shell=bash disable=SC2154 # run.sh sets $work
# Gets the programs and builds the images of the lab. The programs are only unpacked: an installed
# containerd would run as a service of the machine.

# shellcheck source=/dev/null
. test/controlplane/install.sh
KUBERNETES=$(realpath "$KUBERNETES")
# Raise the number after a change of install_tools.
tools=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/kubelet-1-$("$KUBERNETES/kubeadm" version -o short)

# image FILE NAME ENTRYPOINT PROGRAM...: writes an image with one layer, as "docker save" does.
# With files=DIR, it also has these files, and with user=N that user.
image() {
	local dir library applet
	dir=$(mktemp -d -p "$work")
	mkdir -p "$dir/root/bin"
	mkdir -m 1777 "$dir/root/tmp"
	cp -L "${@:4}" "$dir/root/bin"
	[ -z "${files:-}" ] || cp -r "$files/." "$dir/root"
	# The programs of Kubernetes need the loader, although ldd calls them static.
	for library in $(ldd /bin/sh | grep -o '/[^ ]*/ld-[^ ]*') \
		$(ldd "${@:4}" 2>/dev/null | grep -o '[[:space:]]/[^ ]*'); do
		cp -L --parents "$library" "$dir/root"
	done
	if [ -e "$dir/root/bin/busybox" ]; then
		for applet in $("$dir/root/bin/busybox" --list); do
			[ "$applet" = busybox ] || ln -s busybox "$dir/root/bin/$applet"
		done
	fi
	tar -C "$dir/root" -cf "$dir/layer.tar" .
	jq -n --arg layer "sha256:$(sha256sum "$dir/layer.tar" | cut -c -64)" --argjson entry "$3" \
		--arg user "${user:-}" \
		--arg arch "$(dpkg --print-architecture)" '{architecture: $arch, os: "linux",
		config: {Env: ["PATH=/bin"], Entrypoint: $entry, User: $user},
		rootfs: {type: "layers", diff_ids: [$layer]}}' >"$dir/config.json"
	jq -n --arg name "$2" '[{Config: "config.json", RepoTags: [$name], Layers: ["layer.tar"]}]' \
		>"$dir/manifest.json"
	tar -C "$dir" -cf "$1" manifest.json config.json layer.tar
	rm -r "$dir"
}

# kubeadm_image NAME prints the name under which kubeadm looks for an image.
kubeadm_image() {
	"$KUBERNETES/kubeadm" config images list --image-repository registry.test \
		--kubernetes-version "$("$KUBERNETES/kubeadm" version -o short)" | grep "/$1:"
}

install_tools() (
	mkdir -p "$tools"
	exec 9>"$tools.lock"
	flock 9
	[ ! -e "$tools/complete" ] || return 0
	rm -rf "$tools"
	mkdir -p "$tools"/{bin,images} "$work/debs"
	cd "$work/debs" || return
	local file name debs=(containerd runc containernetworking-plugins busybox-static)
	local download=(apt-get -o APT::Sandbox::User=root download -qq "${debs[@]}")
	"${download[@]}" || { apt-get -qq update && "${download[@]}"; }
	for file in *.deb; do dpkg-deb -x "$file" "$tools/debian"; done
	micromamba create -q -y -p "$tools/conda" --override-channels -c conda-forge \
		kubernetes-helm=4.2 coredns
	cd "$tools" || return
	ln -s ../debian/usr/bin/{containerd,containerd-shim-runc-v2,ctr} ../debian/usr/sbin/runc \
		../conda/bin/helm bin
	file=$(find debian -type f -name busybox -executable | head -n 1)
	kubeadm_image pause >pause-image
	image images/pause.tar "$(<pause-image)" '["/bin/sleep", "1000000"]' "$file"
	image images/busybox.tar registry.test/busybox:1 null "$file"
	image images/coredns.tar "$(kubeadm_image coredns)" '["/bin/coredns"]' conda/bin/coredns
	for name in kube-apiserver kube-controller-manager kube-scheduler; do
		image "images/$name.tar" "$(kubeadm_image $name)" null "$KUBERNETES/$name"
	done
	touch complete
)

# add_packages takes the image, the chart and the program as users get them.
add_packages() {
	local dist=${DIST:-$work/dist} arch config
	arch=$(dpkg --print-architecture)
	[ -n "${DIST:-}" ] || go run ./deploy/dist -platforms "linux/$arch" -out "$dist" >/dev/null
	mkdir -p "$work"/packages/{bin,images}
	cp "$dist"/cairn-*-image-"$arch".tar "$work/packages/images/cairn.tar"
	cp "$dist"/cairn-chart-*.tgz "$work/packages/chart.tgz"
	cp -r docs/guide "$work/packages"
	tar -xzf "$dist"/cairn-*-linux-"$arch".tar.gz -C "$work/packages/bin" --strip-components 1 \
		--wildcards --no-wildcards-match-slash '*/cairn'
	config=$(tar -xOf "$work/packages/images/cairn.tar" manifest.json | jq -r '.[0].Config')
	tar -xOf "$work/packages/images/cairn.tar" "$config" |
		jq -r '.config.Labels["io.github.cairn-kv.etcd-tag"]' >"$work/packages/etcd-tag"
}

add_previous_release() {
	local built version tree=$work/packages/previous
	built=$(go run ./test/e2e/kubelet/previous)
	mkdir "$tree"
	git archive "${built%% *}:deploy" | tar -x -C "$tree"
	version=$(sed -n 's/^appVersion: //p' "$tree/helm/cairn/Chart.yaml")
	image "$work/packages/images/previous.tar" "registry.test/cairn:$version" null "${built#* }"
}

# add_etcds builds real etcds, as stand-ins for the images of Bitnami and of kubeadm.
add_etcds() {
	local minor busybox images=$work/packages/images
	busybox=$(find "$tools/debian" -type f -name busybox -executable | head -n 1)
	go build -C compat -o "$work/etcdctl" go.etcd.io/etcd/etcdctl/v3
	for minor in 5 6; do
		GOWORK=off go build -C "compat/cmd/etcd3$minor" -o "$work/etcd" .
		files=$here/standin/image user=1001 image "$images/bitnami$minor.tar" \
			"registry.test/bitnami/etcd:3.$minor" '["/opt/bitnami/scripts/etcd/run.sh"]' \
			"$work"/{etcd,etcdctl} "$busybox"
	done
	image "$images/etcd.tar" "$(kubeadm_image etcd)" null "$work/etcd"
}
