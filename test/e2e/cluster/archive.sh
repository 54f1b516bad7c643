#!/usr/bin/env bash
# Tests the archive against a real S3 server: SeaweedFS from conda-forge, on loopback.
#
#   test/e2e/cluster/archive.sh    ROUNDS=100 and SEED=1 are the defaults; WEED=... takes another binary
# shellcheck disable=SC2154 # the variables of cluster.sh
# shellcheck source=/dev/null
. "$(dirname "$0")/../../process/cluster.sh"
cd "$module" || exit 1
if [ -z "${WEED:-}" ]; then
	prefix=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/seaweedfs-4.18
	WEED=$prefix/bin/weed
	[ -x "$WEED" ] || micromamba create -q -y -p "$prefix" --override-channels -c conda-forge seaweedfs=4.18 ||
		fail "install micromamba, or name SeaweedFS with WEED=..."
fi

step "SeaweedFS starts"
# Bucket and credentials are those of test/fakes3.
echo '{"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
	"credentials": [{"accessKey": "test", "secretKey": "test-secret"}]}]}' >"$dir/s3.json"
listen=() sockets=()
for flag in {master,volume,filer,s3}.{port.grpc,port}; do
	free_port
	listen+=("-$flag=$port")
	sockets+=("/tmp/seaweedfs-${flag%%.*}-grpc-$port.sock") # no flag moves them
done
trap 'finish; rm -f "${sockets[@]}"' EXIT
s3=$port
"$WEED" -logtostderr server -dir="$dir" -ip=127.0.0.1 -ip.bind=127.0.0.1 "${listen[@]}" -master.telemetry=false \
	-master.volumeSizeLimitMB=64 -volume.max=32 -filer.localSocket="$dir/filer.sock" \
	-s3 -s3.config="$dir/s3.json" -s3.port.iceberg=0 -s3.localSocket="$dir/s3.sock" >"$dir/weed.log" 2>&1 &
put() {
	curl -sf -m 10 -o /dev/null -X PUT --aws-sigv4 aws:amz:us-east-1:s3 --user test:test-secret \
		-H "x-amz-content-sha256: UNSIGNED-PAYLOAD" "http://127.0.0.1:$s3/$1" "${@:2}"
}
eventually put cairn-test || fail "no bucket: $(tail "$dir/weed.log")"
eventually put cairn-test/ready -H "Content-Type: text/plain" -d ready || fail "no object: $(tail "$dir/weed.log")"
# A new SeaweedFS pauses for 15 s after its first volume, and writes wait meanwhile.
eventually grep -q 'Created Volume 2 ' "$dir/weed.log" || fail "no volumes: $(tail "$dir/weed.log")"

step "the four calls of a store"
go test -count 1 ./internal/storage/objects/byurl -run TestS3 -s3.port "$s3" || fail "see above"

step "rounds of kills and restores"
CAIRN_BIN=$binary go test -v -count 1 -tags e2e -timeout 60m ./test/e2e/cluster -run TestArchiveRounds -s3.port "$s3" \
	-archive.rounds "${ROUNDS:-100}" -archive.seed "${SEED:-1}" || fail "see above"
echo "$script: 2 passed, 0 failed"
