#!/usr/bin/env bash
# Measures a member with 100 GB, and a new member that receives them, on a disk with 25 GB of free
# space. The databases are on a btrfs that compresses, and the logs are in memory. So the figures do
# not show the speed of a real disk. It needs root, mkfs.btrfs and 16 GB of memory. A run takes 45
# minutes or more.
#
#   bench/large.sh [flags of bench, such as -keys 1000000]
set -euo pipefail
cd "$(dirname "$0")"
dir=$(mktemp -d)
logs=$(mktemp -d -p /dev/shm)
trap 'umount "$dir/disk" || true; rm -rf "$dir" "$logs"' EXIT

truncate -s 200G "$dir/image"
mkfs.btrfs -q "$dir/image"
mkdir "$dir/disk"
mount -o loop,compress-force=lzo "$dir/image" "$dir/disk"

(cd .. && CGO_ENABLED=0 go build -o "$dir/cairn" ./cmd/cairn)
# bench starts each member with --name NAME --data-dir DIR. A new member gets a new, empty log.
cat >"$dir/member" <<END
#!/bin/sh
[ -d "\$4" ] || rm -rf "$logs/\$4"
exec "$dir/cairn" "\$@" --wal-dir "$logs/\$4" --memory-limit 6GiB
END
chmod +x "$dir/member"

CAIRN_PROGRAM=$dir/member go run . -dir "$dir/disk" -alone -rounds 1 -compressible \
	-keys 10000000 -value-size 10000 -only 'memory|kill -9 to s|^backup|^get any|new member' "$@"
