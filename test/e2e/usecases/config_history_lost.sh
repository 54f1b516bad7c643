#!/bin/bash
# A subscriber that was away for too long gets an error, and starts again from the present values.
. "$(dirname "$0")/../../process/cluster.sh"
members 3

step "steps 1 and 2: 1500 writes pass by a subscriber"
put /conf/app/log_level value=info
n=$index
urls=()
for i in {1..1500}; do
	[ "$i" = 1 ] || urls+=(--next)
	urls+=(-s -o /dev/null -X PUT "$K1/other/$((i % 10))" -d "value=$i")
done
curl "${urls[@]}" || fail "cannot write"
put /conf/app/log_level value=debug
want 200
current=$index
[ "$current" -ge $((n + 1501)) ] || fail "the index went from $n to $current"

step "step 3: watching where it was is refused"
get "/conf/app?recursive=true&wait=true&waitIndex=$((n + 1))"
want 400 .errorCode 401 .message "The event in requested index is outdated and cleared" \
	.cause "the requested history has been cleared [$((current - 999))/$((n + 1))]" .index "$current"
same "$index" "$current" "X-Etcd-Index"
# A watch can still begin at the oldest event in the history. That event belongs to another key, so the watch gets the
# first one that matches.
get "/conf/app?recursive=true&wait=true&waitIndex=$((current - 999))"
want 200 .node.value debug

step "step 4: it reads, and watches from there"
get "/conf/app?recursive=true"
want 200 '.node.nodes[0].value' debug
watch again "/conf/app?recursive=true" $((index + 1))
watching 1
silent again
put /conf/app/log_level value=warn
event again
want 200 .node.value warn
