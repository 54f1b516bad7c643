#!/usr/bin/env bash
# Writes a small archive with the server of this tree: make.sh FOLDER. A release adds one, and never changes an old one.
# shellcheck disable=SC2154,SC2034 # the variables of cluster.sh
# shellcheck source=/dev/null
. "$(dirname "$0")/../../../test/process/cluster.sh"
mkdir "$1" || exit 1
out=$(realpath "$1")
"$binary" archive key "$out/key.txt"
address m
cluster=m=${peer["m"]}
flags["m"]="--enable-v2 --bcrypt-cost 4 --archive $out --archive-key-file $out/key.txt --archive-keep 8s"
start m
bases() { [ "$(find "$out" -name "done" | wc -l)" = "$1" ]; }
ctl() { "$binary" ctl --endpoints "${client["m"]}" --user root:secret "$@" || fail "$*"; }
eventually bases 1 || fail "no base"
curl -sf -X PUT "${client["m"]}/v2/keys/old" -d value=of-v2 || fail "v2"
ctl put app/deleted x
ctl put app/leased y --lease "$(ctl lease grant 3600 | cut -d' ' -f2)"
ctl limit set --prefix app/ --max-keys 77
ctl user add root:secret
ctl auth enable
ctl del app/deleted
ctl compaction 4
eventually bases 2 || fail "no second base"
ctl put app/last z
ctl endpoint hashkv -w json >"$out/hashkv.json"
stop m
"$binary" archive promote "$out" --archive-key-file "$out/key.txt" --force
