#!/usr/bin/env bash
# Tests the web console in Chromium, with three members, TLS and users. It takes a few minutes.
#
#   test/e2e/console/run.sh                     builds the server of this tree; CAIRN_BIN=... takes another binary
#   SCREENSHOTS=dir test/e2e/console/run.sh     also saves a picture of each page
#   KEYS=1000000 test/e2e/console/run.sh        scrolls over more keys
#   TESTS=measure test/e2e/console/run.sh       prints first paint, frames per second and memory with 1,000,000 keys
cd "$(dirname "$0")" || exit 1
. ../packages.sh
export CHROMIUM=${CHROMIUM:-$(command -v chromium)}
[ -n "$CHROMIUM" ] || { need chromium && CHROMIUM=$(command -v chromium); } || {
	echo "FAIL: the test needs chromium" >&2
	exit 1
}
for tool in curl jq node npm openssl; do
	command -v $tool >/dev/null || need $tool || {
		echo "FAIL: the test needs $tool" >&2
		exit 1
	}
done
CLUSTER_TLS=1 days=365
. ../../process/cluster.sh
[ -d "$module/console/node_modules" ] || (cd "$module/console" && npm ci --ignore-scripts --no-audit --no-fund >/dev/null) ||
	fail "npm cannot install the packages of the console"

# Some tests mostly wait for members, and others keep the browser busy. So two clusters run side by side.
if [ -z "${TESTS:-}" ]; then
	printf '%s\n' "members looks subtree users locks settings undo objects lists programs claims failure" "pages console sessions forms mistakes typed dump jobs pointer halts" |
		CAIRN_BIN=$binary xargs -P 2 -I {} env TESTS={} ./run.sh
	exit
fi

step "three members"
# Only m3 asks clients for a certificate. Playwright shows one through a proxy of its own, which is slow.
# Its clients have the CA of the members, so only an allowed name lets a spare prove that it is none of them.
secure=(--peer-cert-file "$dir/server.pem" --peer-key-file "$dir/server-key.pem" --peer-client-cert-auth
	--peer-trusted-ca-file "$dir/ca.pem" --peer-cert-allowed-hostname 127.0.0.1 --cluster-name prod-eu --cluster-color blue
	--bcrypt-cost 4 --auth-token-ttl 3600 --election-timeout 3000)
days=6 issue ending /O=cairn "subjectAltName=IP:127.0.0.1" "extendedKeyUsage=serverAuth,clientAuth"
issue ann /CN=ann "extendedKeyUsage=clientAuth"
usual="--cert-file $dir/server.pem --key-file $dir/server-key.pem"
flags[m1]=$usual
flags[m2]="$usual --history-keep 1h --max-txn-ops 10000" # the tests fill the store here; the console meets the default limits at m1
flags[m3]="--cert-file $dir/ending.pem --key-file $dir/ending-key.pem --client-cert-auth --trusted-ca-file $dir/ca.pem"
for m in m1 m2 m3; do
	address $m
	flags[$m]+=" --audit-log $dir/$m.audit --autopilot"
	cluster+="${cluster:+,}$m=${peer[$m]}"
done
start m1 m2 m3
eventually led m1 m2 m3 || fail "there is no leader"
auth() { req POST "${client[m1]}/v3/auth/$1" -d "$2" && want 200; }
auth user/add '{"name":"root","password":"stone"}'
auth user/grant '{"user":"root","role":"root"}'
auth enable '{}'
export MEMBERS="${client[m1]} ${client[m2]} ${client[m3]}" PIDS="${process[m1]} ${process[m2]} ${process[m3]}"
# For the members that members.test.mjs starts.
address m4 && address m5
export FILES=$dir SERVER="$binary ${secure[*]} $usual" SPARE="${peer[m4]} ${client[m4]} ${peer[m5]} ${client[m5]}"

step "the console in a browser"
for file in $TESTS; do # one after the other: they share the cluster
	node --test --test-reporter=spec "$file.test.mjs" || fail "the console has errors"
done
