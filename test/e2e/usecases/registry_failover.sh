#!/bin/bash
# The registry continues to work when members fail. The heartbeats and the consumer use the v2 proxy.
. "$(dirname "$0")/../../process/cluster.sh"
members 3
proxy
K=$KP

# A stalled machine can delay heartbeats until a key expires, but no key may expire before its TTL.
# TestV2HeartbeatsThroughTheProxyOutlastTheLeader in test/virtual checks the failover's time.
ttl=10
safe_until=(0 0 0 0) # for each instance, in milliseconds

# create NAME VALUE [FIELD...] can be repeated after a timeout: it replaces no key.
create() {
	put "/services/web/$1" value="$2" prevExist=false "${@:3}"
	[[ $status == 201 || $status == 412 ]]
}
# beat sends a heartbeat for each instance. An instance without a key registers.
beat() {
	local i sent
	for i in 1 2 3; do
		sent=$(now)
		put "/services/web/$i" refresh=true ttl=$ttl prevExist=true
		if [ "$status" = 404 ]; then
			(($(now) >= safe_until[i])) || fail "instance $i has expired before its TTL"
			create "$i" "$i" ttl=$ttl
			steady_since=$(now)
		fi
		[[ $status == 20[01] ]] || return 1
		safe_until[i]=$((sent + ttl * 1000))
	done
}

step "step 1: three instances with heartbeats through the proxy"
follow consumer "/services/web?recursive=true" 1
eventually beat || fail "heartbeats fail: $status $body"
eventually has_events consumer 3 || fail "the consumer has only: $(events consumer)"

step "step 2: the leader is killed, and heartbeats keep the keys for longer than their TTL"
lead=$(await_leader)
kill9 "$lead"
steady_since=$(now)
outlasts_ttl() {
	beat || return 1
	(($(now) > steady_since + (ttl + 1) * 1000)) || return 1
	get "/services/web?quorum=true&sorted=true"
	[ "$(field '[.node.nodes[].value] | join(" ")')" = "1 2 3" ]
}
eventually outlasts_ttl || fail "heartbeats do not last: $status $body"

step "step 3: the consumer goes on where it was, misses nothing, and sees no heartbeat"
for n in 1 2 3 4 5; do
	eventually create "note$n" "$n" || fail "status $status: $body"
done
eventually grep -q note5 "$dir/consumer.events" || fail "the consumer has only: $(events consumer)"
seen() { events consumer "select(.node.key | contains(\"/web/$1\")) | $2" | xargs; }
same "$(seen note .node.value)" "1 2 3 4 5"
for i in 1 2 3; do
	seen "$i" .action | grep -qxE 'create( expire create)*( expire)?' ||
		fail "wrong events of instance $i: $(events consumer)"
done

step "step 4: the killed member has the same when it is back"
start "$lead"
list() { curl -s "${client[$1]}/v2/keys/services?recursive=true&sorted=true" | jq -c 'del(.. | .ttl?)'; }
other=$([ "$lead" = m1 ] && echo m2 || echo m1)
caught_up() { list "$lead" | grep -q note5 && [ "$(list "$lead")" = "$(list "$other")" ]; }
eventually caught_up || fail "$lead lists $(list "$lead"), $other $(list "$other")"
health() { ETCDCTL_API=2 "$binary" ctl --endpoints "${client[$other]}" cluster-health; }
eventually eval 'health | grep -qx "cluster is healthy"' || fail "$(health)"
