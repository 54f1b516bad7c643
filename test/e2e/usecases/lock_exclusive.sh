#!/bin/bash
# An exclusive lock with compare-and-swap and 50 clients.
. "$(dirname "$0")/../../process/cluster.sh"
members 3
servers=("$K1" "$K2" "$K3")

# race PATH CLIENTS FORM...: all clients try to create the key at once. Exactly one succeeds: $won. If $value is set,
# that client then holds the lock: it renews the key every 2 s until its process is killed.
race() {
	local path=$1 clients=$2 c n
	n=$(wc -w <<<"$clients")
	shift 2
	rm -rf "$dir/race"
	: >"$dir/renewals"
	mkdir "$dir/race"
	for c in $clients; do
		(
			K=${servers[c % 3]}
			put "$path?prevExist=false" "$@" ttl=5 ${value:+"value=$value$c"}
			echo "$status $(field .errorCode) $(field .index) $c" >"$dir/race-$c"
			mv "$dir/race-$c" "$dir/race/$c"
			[ -n "$value" ] && [ "$status" = 201 ] || exit
			while sleep 2; do
				put "$path?prevValue=$value$c" refresh=true ttl=5
				echo "$status $(field .action) $(field ".node.ttl | . <= 5 and . >= 5 - $took")" >>"$dir/renewals"
			done
		) &
		process[race-$c]=$!
	done
	all_have() { [ "$(find "$dir/race" -type f | wc -l)" = "$n" ]; }
	eventually all_have || fail "not all have an answer"
	same "$(cat "$dir"/race/* | awk '{ n[$1 "/" $2]++ } END { for (k in n) print n[k] "x" k }' | sort -n | tr '\n' ' ')" \
		"1x201/null $((n - 1))x412/105 " "answers"
	won=$(cat "$dir"/race/* | awk '$1 == 201 { print $4 }')
}
refused_at() { awk '{ print $3 }' "$dir/race/$1"; }
others() { # all clients except one
	local c
	for c in $1; do [ "$c" = "$2" ] || printf '%s ' "$c"; done
}
# With TLS there are fewer clients. Each curl process makes a new handshake, and too many at once would need more
# processor time than a lock of 5 s allows.
clients=50
[ -z "${CLUSTER_TLS:-}" ] || clients=20
everyone=$(seq $clients | tr '\n' ' ')

step "step 1: 50 clients at once, and one gets it; as a directory too"
value="" race /lock/dir "$everyone" dir=true
value=client- race /lock/res "$everyone"
holder=$won

step "step 2: the losers watch from the index of their refusal"
losers=$(others "$everyone" "$holder")
for c in $losers; do K=${servers[c % 3]} watch "$c" /lock/res $(($(refused_at "$c") + 1)); done

step "step 3: the holder renews, and the losers stay silent"
three() { [ "$(wc -l <"$dir/renewals")" -ge 3 ]; }
eventually three || fail "renewals: $(cat "$dir/renewals")"
same "$(sort -u "$dir/renewals")" "200 compareAndSwap true" "answers to renewals"
# shellcheck disable=SC2086
silent $losers

step "step 4: the holder unlocks, all wake and race, and one gets it"
end KILL "race-$holder"
del "/lock/res?prevValue=client-$holder"
want 200 .action compareAndDelete
for c in $losers; do
	event "$c"
	want 200 .action compareAndDelete .prevNode.value "client-$holder"
done
value=client- race /lock/res "$losers"
[ "$won" != "$holder" ] || fail "the first holder was no candidate"
holder=$won

step "step 5: the new holder is killed, and another gets it"
get "/lock/res?quorum=true"
want 200 .node.value "client-$holder"
rest=$(others "$losers" "$holder")
waiters=$(cut -d' ' -f1-10 <<<"$rest")
for c in $waiters; do K=${servers[c % 3]} watch "$c" /lock/res $((index + 1)); done
end KILL "race-$holder"
for c in $waiters; do
	event "$c"
	want 200 .action expire .prevNode.value "client-$holder"
done
value=client- race /lock/res "$rest"

step "step 6: the old holder has lost it, to another or to nobody"
put "/lock/res?prevValue=client-$holder" refresh=true ttl=5
want 412 .errorCode 101 .cause "[client-$holder != client-$won]"
end KILL "race-$won"
expired() {
	put "/lock/res?prevValue=client-$holder" refresh=true ttl=5
	[ "$status" = 404 ]
}
eventually expired || fail "status $status: $body"
want 404 .errorCode 100
