#!/usr/bin/env bash
# Runs the programs of the packages for Windows and for arm64, as root on Debian on amd64. Wine and
# QEMU are not the real machines: see docs/verification.md. Arguments go to the tests under Wine.
# The emulators are called by their names, so the script registers no handler with the kernel.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=../packages.sh
. test/e2e/packages.sh

wine=/usr/lib/wine/wine64
wineserver=/usr/lib/wine/wineserver

# under_wine runs in namespaces of its own, because the quick start needs port 2379. The kernel ends
# Wine's services, and frees the small disk, when this function ends.
under_wine() {
	ip link set lo up
	mkdir "$work/small" "$work/tmp"
	mount -t tmpfs -o size=128m small "$work/small"
	export WINEPREFIX=$work/wine WINEDEBUG=-all TMPDIR=$work/tmp
	# Wine's services inherit the output of the first commands, and would keep a pipe open.
	{
		$wine wineboot
		$wineserver --wait
		$wineserver --persistent
		$wine winecfg -v win10
	} >"$work/wine.log" 2>&1 || { cat "$work/wine.log" && return 1; }
	# Go needs a function that Wine 8 lacks. This library forwards it to an older one.
	printf 'EXPORTS\nProcessPrng=advapi32.SystemFunction036\n' >"$work/prng.def"
	ld -m i386pep --shared -e 0 "$work/prng.def" \
		-o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll"

	$wine "$work/errno.test.exe" -test.v
	$wine "$work/objects.test.exe" -test.v -test.run Drive
	$wine "$work/snapshot.test.exe" -test.v -test.run OneHolder
	script -qec "$wine $work/terminal.test.exe -test.v" /dev/null </dev/null # it needs a console
	cd test/e2e/platforms
	CAIRN_BIN="Z:$(echo "$work"/cairn-*-windows-amd64/cairn.exe)" \
		$wine "$work/platforms.test.exe" -test.v -small-disk "Z:$work/small" "$@"
}

if [ "${1:-}" = --in-namespaces ]; then
	work=$2
	under_wine "${@:3}"
	exit
fi

need wine wine64 qemu-user binutils iproute2 unzip || {
	echo "FAIL: the test needs Wine, QEMU, and root on Debian to install them" >&2
	exit 1
}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

go run ./deploy/dist -out "$work/dist" -platforms linux/amd64,linux/arm64,windows/amd64 >/dev/null
unzip -q "$work"/dist/cairn-*-windows-amd64.zip -d "$work"
for archive in "$work"/dist/cairn-*-linux-*.tar.gz; do tar -xzf "$archive" -C "$work"; done

GOOS=windows go test -c -o "$work/" -tags e2e,wine -ldflags '-w -checklinkname=0' \
	./internal/base/{errno,terminal} ./internal/storage/objects ./client/snapshot \
	./test/e2e/platforms
unshare --net --mount-proc --pid --kill-child bash test/e2e/platforms/run.sh --in-namespaces \
	"$work" "$@"

CAIRN_BIN=$(echo "$work"/cairn-*-linux-amd64/cairn) go test -tags e2e -v ./test/e2e/platforms \
	-run TwoArchitectures -arm64 "$work"/cairn-*-linux-arm64/cairn
