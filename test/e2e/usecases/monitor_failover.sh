#!/bin/bash
# Two monitors. One of them restarts, and the cluster's leader is killed.
. "$(dirname "$0")/../../process/cluster.sh"
members 3
get "/?quorum=true"
start_index=$((index + 1))
K=$K1 follow one "/monitor/nodes?recursive=true" $start_index
K=$K2 follow two "/monitor/nodes?recursive=true" $start_index
say() { K=$K3 put "/monitor/nodes/$1" value="$2" ttl=600; }
seen() { events "$1" .node.value | tr '\n' ' '; }

step "step 1: both see the same"
for v in 1 2 3; do say $v $v; done
told one 3
told two 3

step "step 2: the first is away for a while, and misses nothing"
at=$(events one .node.modifiedIndex | tail -n 1)
unfollow one
for v in 4 5 6 7; do say $v $v; done
told two 7
K=$K3 follow one "/monitor/nodes?recursive=true" $((at + 1))
told one 4
same "$(seen one)" "4 5 6 7 " "what the first sees"

step "step 2: it is away for too long, is told so, lists and goes on"
at=$(events one .node.modifiedIndex | tail -n 1)
unfollow one
urls=()
for v in {1..1100}; do
	[ "$v" = 1 ] || urls+=(--next)
	urls+=(-s -o /dev/null -X PUT "$K1/other" -d "value=$v")
done
curl "${urls[@]}"
say 8 8
K=$K1 follow one "/monitor/nodes?recursive=true" $((at + 1))
told one 1
same "$(events one .errorCode)" 401 "what the first is told"
get "/monitor/nodes?quorum=true&sorted=true"
want 200 '[.node.nodes[].value] | join(" ")' "1 2 3 4 5 6 7 8"
K=$K1 follow one "/monitor/nodes?recursive=true" $((index + 1))
told two 8
say 9 9
told one 1
told two 9

step "step 3: the leader is killed; expiries come, each once"
lead=$(await_leader)
other=m1
[ "$lead" != m1 ] || other=m2
unfollow two
K=${client[$other]}/v2/keys
get "/?quorum=true"
follow two "/monitor/nodes?recursive=true" $((index + 1))
sent=$(now)
for n in a b c; do
	put /monitor/nodes/$n value=$n ttl=3
	want 201
done
put /monitor/nodes/long value=long ttl=600
kill9 "$lead"
eventually has_events two 7 || fail "expired keys: $(events two)"
at=$(tail -n 1 "$dir/two.events" | cut -d' ' -f1)
[ "$at" -ge $((sent + 3000)) ] || fail "a key has expired $((at - sent)) ms after it was set"
put /monitor/nodes/end value=end # no event comes before this one
told two 8
same "$(events two '"\(.action) \(.node.key)"' | grep ^expire | sort | tr '\n' ' ')" "expire /monitor/nodes/a expire /monitor/nodes/b expire /monitor/nodes/c "
