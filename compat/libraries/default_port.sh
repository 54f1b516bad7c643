#!/usr/bin/env bash
# Runs the programs of docs/guide/languages.md, and the own tests of two libraries. They all call
# localhost:2379, so run.sh gives this script a network of its own.
cd "$(dirname "$0")" || exit 1
. ./install.sh
# shellcheck source=/dev/null
. ../../test/process/cluster.sh
ip link set lo up || fail "this script needs its own network: use run.sh"
cd "$installed" || exit 1
# shellcheck disable=SC2154 # cluster.sh sets these
work=$dir cairn=$binary

new_server() { # FLAG...
	[ ! -d "$work/data" ] || stop server
	rm -rf "$work/data"
	launch server --data-dir "$work/data" "$@"
	eventually quietly "$cairn" get any || fail "the server does not serve"
}

# Each program prints a change, and waits for more.
page() { # COMMAND...
	step "$*"
	"$cairn" del app/color >/dev/null
	: >"$work/printed"
	"$@" >"$work/printed" 2>&1 &
	local pid=$!
	eventually has_printed_or_ended $pid "app/color is now blue"
	"$cairn" put app/size large >/dev/null
	eventually has_printed_or_ended $pid "app/size is now large"
	kill $pid
	wait $pid
	[ "$(grep -cxE 'color: blue|app/color is now blue|app/size is now large' "$work/printed")" = 3 ] ||
		fail "it prints: $(cat "$work/printed")"
}
has_printed_or_ended() { grep -qx "$2" "$work/printed" || ! kill -0 "$1" 2>/dev/null; }

new_server
page python/env/bin/python python/hello.py
page python/env/bin/python python/hello_asyncio.py
page java -cp 'java/lib/*' "$sources/java/Hello.java"
page rust/debug/hello

step "the tests of etcd3gw"
new_server
python/env/bin/python -m unittest etcd3gw.tests.test_etcd3gw >"$work/printed" 2>&1
grep -qx OK "$work/printed" || fail "a test has failed, or was skipped: $(cat "$work/printed")"

step "the tests of etcd-client"
cargo_test() {
	(cd rust/crate && CARGO_TARGET_DIR=.. cargo test --quiet --offline "$@") ||
		fail "a test has failed"
}
new_server --auth-token-ttl 2 # as in the library's docker-compose.yml
"$cairn" user add root:rootpwd && "$cairn" user grant-role root root
cargo_test --test client --test namespace
new_server --max-request-bytes 10240 # as in the library's Justfile
cargo_test --test client test_get_stream -- --ignored
