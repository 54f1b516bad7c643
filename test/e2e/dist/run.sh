#!/usr/bin/env bash
# Tests the packages of "make dist" for Linux on this kind of processor, as root on Debian. A copy of this tree in another
# directory has to give the same bytes. Nothing is installed on this machine.
#
#   test/e2e/dist/run.sh            builds all packages, and the packages of the copy
#   test/e2e/dist/run.sh DIR        tests packages that "make dist" has made before
. "$(dirname "$0")/../packages.sh"
need curl jq skopeo umoci bash-completion groff-base || {
	echo "FAIL: the test needs curl, jq, skopeo and umoci" >&2
	exit 1
}
given=${1:+$(realpath "$1")}
CAIRN_BIN=none # the packages have the server
. "$(dirname "$0")/../../process/cluster.sh"
arch=$(dpkg --print-architecture)
cd "$module" || exit 1

packages=${given:-$dir/packages}
if [ -z "$given" ]; then
	step "the packages are reproducible"
	go run ./deploy/dist -out "$packages" -platforms "linux/$arch" >"$dir/sums" || fail "the packages are not built"
	mkdir "$dir/copy"
	tar -c --exclude=./bin --exclude=./dist --exclude=node_modules . | tar -x -C "$dir/copy"
	(cd "$dir/copy" && go run ./deploy/dist -out "$dir/again" -platforms "linux/$arch") >/dev/null || fail "the copy is not built"
	diff -r "$packages" "$dir/again" || fail "another directory gives other packages"
	rm -rf "$dir/copy" "$dir/again"

	step "the other systems and the other processor"
	go run ./deploy/dist -out "$dir/others" -platforms windows/amd64,darwin/arm64 >/dev/null || fail "they are not built"
	rm -rf "$dir/others"
fi
cd "$packages" || exit 1
sha256sum --quiet --check SHA256SUMS || fail "checksums"

step "archive"
mkdir "$dir/archive"
tar -xzf cairn-*-linux-"$arch".tar.gz -C "$dir/archive" --strip-components 1
for name in cairn etcd; do
	"$dir/archive/$name" --version | grep -q "^cairn Version: " || fail "$name --version"
done
"$dir/archive/etcdctl" version | grep -q "^etcdctl version" || fail "etcdctl version"
binary=$dir/archive/cairn

step "completion and man pages"
dpkg -x cairn_*_"$arch".deb "$dir/deb"
diff -r -x doc -x cairn "$dir/deb/usr/share" "$dir/archive/share" || fail "the Debian package has other files than the archive"
completed() { # the words of a command line
	PATH=$dir/archive:$PATH bash -c '. /usr/share/bash-completion/bash_completion; . "$0/$1"
		COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMP_LINE=$*; COMP_POINT=${#COMP_LINE}
		"__start_$1" 2>/dev/null; echo "${COMPREPLY[*]}"' "$dir/deb/usr/share/bash-completion/completions" "$@"
}
same "$(completed cairn pu) $(completed etcdctl get --endp) $(completed etcdutl snapshot r)" "put --endpoints restore" "completion"
for page in "$dir"/archive/share/man/man1/*.1; do
	same "$(cd "$dir/archive/share/man" && groff -k -man -Tutf8 -ww -z "$page" 2>&1)" "" "warnings for $page"
done

step "licence notices"
notices=THIRD-PARTY-NOTICES.txt
for linked in $(go version -m "$binary" | awk '$1 == "dep" { print $2 "@" $3 }'); do
	grep -qF "== $linked/" "$dir/archive/$notices" || fail "$notices lacks $linked"
done
dpkg --fsys-tarfile cairn_*_"$arch".deb | tar -xO usr/share/doc/cairn/$notices |
	cmp - "$dir/archive/$notices" || fail "the notices of the Debian package"

step "list of modules (SBOM)"
jq -e '.spdxVersion == "SPDX-2.3" and ([.packages[].SPDXID] | length > 20 and length == (unique | length)) and
	any(.packages[]; .name == "go.etcd.io/raft/v3")' cairn-*-linux-"$arch".spdx.json >/dev/null || fail "the list is wrong"

step "container image"
image=$(ls cairn-*-image-"$arch".tar)
skopeo inspect "oci-archive:$image" | jq -e --arg a "$arch" '.Architecture == $a and .Os == "linux"' >/dev/null || fail "skopeo inspect"
skopeo copy -q "oci-archive:$image" "oci:$dir/layout:cairn" || fail "the image is not valid OCI"
skopeo copy -q "docker-archive:$image" "dir:$dir/docker" || fail "docker load would not read the image"
tag=$(skopeo inspect "oci-archive:$image" | jq -r '.Labels["io.github.cairn-kv.etcd-tag"]')
same "${tag%%-cairn.*}" "$("$binary" --version | sed -n 's/^etcd Version: //p')" "the tag for kubeadm begins with"
skopeo inspect "docker-archive:$image:cairn:$tag" >/dev/null || fail "the image lacks the tag $tag"
umoci unpack --image "$dir/layout:cairn" "$dir/bundle" >"$dir/umoci.log" 2>&1 || fail "$(cat "$dir/umoci.log")"
jq -e '.process.user == {uid: 1001, gid: 0, additionalGids: [1001]} and
	(.process.args | join(" ")) == "/usr/local/bin/cairn"' "$dir/bundle/config.json" >/dev/null ||
	fail "user or command of the image"
cmp "$dir"/{bundle/rootfs/usr/share/doc/cairn,archive}/$notices || fail "the notices of the image"
# contained COMMAND...: runs a command in the files of the image, with its user and its variables.
contained() {
	mapfile -t vars < <(jq -r '.process.env[]' "$dir/bundle/config.json")
	exec env -i "${vars[@]}" "${more[@]}" "$(command -v chroot)" --userspec=1001:0 --groups=1001 "$dir/bundle/rootfs" "$@"
}
free_port && client[image]=http://127.0.0.1:$port
free_port && peer[image]=http://127.0.0.1:$port
more=("ETCD_LISTEN_PEER_URLS=${peer[image]}"
	"ETCD_INITIAL_ADVERTISE_PEER_URLS=${peer[image]}" "ETCD_INITIAL_CLUSTER=default=${peer[image]}")
# A flag, as kubeadm gives it, replaces a default of the image.
contained /usr/local/bin/etcd --listen-client-urls "${client[image]}" --advertise-client-urls "${client[image]}" >"$dir/image.log" 2>&1 &
process[image]=$!
serves image
more=("ETCDCTL_ENDPOINTS=${client[image]}")
same "$(contained etcdctl put greeting hello)" OK "put in the image"
[ -d "$dir/bundle/rootfs/var/lib/cairn/member" ] || fail "the data are not in /var/lib/cairn"

step "cairn-client"
small=$dir/archive/cairn-client
size=$(stat -c %s "$small")
[ "$size" -le 22000000 ] || fail "cairn-client has $size bytes, and may have 22 MB"
cmp "$small" "$dir/deb/usr/bin/cairn-client" || fail "cairn-client of the package cairn"
dpkg -x cairn-client_*_"$arch".deb "$dir/client-deb"
cmp "$small" "$dir/client-deb/usr/bin/cairn-client" || fail "the package cairn-client"
same "$(completed cairn-client ren)" render "completion of cairn-client"
skopeo inspect "docker-archive:$(ls cairn-*-client-"$arch".tar)" >/dev/null || fail "docker load would not read the image"
skopeo copy -q "oci-archive:$(ls cairn-*-client-"$arch".tar)" "oci:$dir/layout:client" || fail "its image is not valid OCI"
umoci unpack --image "$dir/layout:client" "$dir/client-bundle" >"$dir/umoci.log" 2>&1 || fail "$(cat "$dir/umoci.log")"
# The path is that of the guide's Dockerfile. The image has no library, so the program is static.
copied=$(sed -n 's/^COPY --from=cairn-client:VERSION \([^ ]*\) .*/\1/p' "$module/docs/guide/application.md")
same "$(chroot "$dir/client-bundle/rootfs" "$copied" --endpoints "${client[image]}" get greeting --print-value-only)" \
	hello "get in the image of cairn-client"
stop image

step "Debian package"
deb=$(ls "$PWD"/cairn_*_"$arch".deb)
# A copy of this machine's files, which takes the changes into memory: it is a real Debian.
cat >"$dir/debian.sh" <<'EOF'
set -e
mount -t tmpfs changes "$1"
mkdir "$1"/{upper,work,root}
mount -t overlay root -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$1/root"
mount --bind /dev "$1/root/dev"
cp "$2" "$1/root/cairn.deb"
cp "$5" "$1/root/wait.sh"
cp "$6" "$1/root/cairn-client.deb"
exec chroot "$1/root" bash -e -c '
	apt-get -qq remove -y cairn etcd-server etcd-client >/dev/null 2>&1 || true
	dpkg -i /cairn-client.deb
	cairn-client version
	dpkg -i /cairn.deb # it replaces the small package
	test "$(dpkg-query -W -f "\${Provides}" cairn | grep -o "etcd-server (= 3")" = "etcd-server (= 3"
	for name in cairn cairn-client etcd etcdctl etcdutl; do test -x /usr/bin/$name; done
	cairn config check /etc/cairn/cairn.yaml
	install -d -o cairn -m 700 /var/lib/cairn # systemd does this
	echo "listen-client-urls: $0
advertise-client-urls: $0
listen-peer-urls: $1
initial-advertise-peer-urls: $1
initial-cluster: default=$1" >> /etc/cairn/cairn.yaml
	command=$(sed -n s/^ExecStart=//p /usr/lib/systemd/system/cairn.service)
	setpriv --reuid=cairn --regid=cairn --clear-groups $command >/tmp/cairn.log 2>&1 & member=$!
	trap "kill -9 $member 2>/dev/null || true" EXIT
	. /wait.sh
	eventually quietly etcdctl --endpoints $0 put greeting hello || { cat /tmp/cairn.log; exit 1; }
	kill $member; wait $member
	dpkg -i /cairn.deb # an upgrade keeps the changed configuration
	grep -q "^initial-cluster: " /etc/cairn/cairn.yaml
	# A systemd whose restart never ends, as without a majority, and a shorter wait for it.
	mkdir -p /run/systemd/system /stubs
	stub() { printf "#!/bin/sh\n%s\n" "$2" >"$1"; chmod +x "$1"; }
	stub /stubs/systemctl "case \$* in *try-restart*) touch /restarted; sleep 90; touch /waited;; esac"
	stub /stubs/timeout "shift; exec /usr/bin/timeout 5 \"\$@\""
	PATH=/stubs:$PATH
	stub /usr/sbin/policy-rc.d "exit 101"
	dpkg -i /cairn.deb
	test ! -e /restarted
	rm /usr/sbin/policy-rc.d
	dpkg -i /cairn.deb
	test -e /restarted -a ! -e /waited
	dpkg --purge cairn
	test ! -e /etc/cairn/cairn.yaml
	test -d /var/lib/cairn/member # the data stay
' "$3" "$4"
EOF
mkdir "$dir/debian"
free_port && client[deb]=http://127.0.0.1:$port
free_port && peer[deb]=http://127.0.0.1:$port
unshare --mount bash "$dir/debian.sh" "$dir/debian" "$deb" "${client[deb]}" "${peer[deb]}" \
	"$module/test/testtime/wait.sh" "$PWD"/cairn-client_*_"$arch".deb >"$dir/debian.log" 2>&1 || fail "$(cat "$dir/debian.log")"
echo "$script: 1 passed, 0 failed"
