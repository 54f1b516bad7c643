#!/bin/bash
# Each program uses its own v2 proxy.
. "$(dirname "$0")/../../process/cluster.sh"
members 3
proxy
P=${client[P]}
endpoints() { curl -s "$P/v2/config/local/proxy" | jq -r '.endpoints[]' | sort | tr '\n' ' '; }
all="$(printf '%s\n' "${client[m1]}" "${client[m2]}" "${client[m3]}" | sort | tr '\n' ' ')"

step "step 1: it serves keys, members and the version, and lists its endpoints"
K=$KP put /x value=1
want 201 .node.value 1
same "$(curl -s "$P/v2/members" | jq -c '[.members[].name] | sort')" '["m1","m2","m3"]' "members"
same "$(curl -s "$P/version")" "$(curl -s "${client[m1]}/version")" "version"
same "$(endpoints)" "$all" "endpoints"

step "step 2: one member stops, and no request fails"
stop m2
for i in 1 2 3 4 5 6 7 8; do
	K=$KP put /x value="$i"
	want 200 .node.value "$i"
done
# The proxy sends requests to its first endpoint. It notices that m2 is down when m2 becomes the first one.
first() { curl -s "$P/v2/config/local/proxy" | jq -r '.endpoints[0]'; }
[ "$(first)" != "${client[m2]}" ] || fail "the endpoint that does not answer is still the first one"
start m2

step "step 3: all stop"
# The answer of P depends on its timers: it may try m2 again, or refresh its list, between two
# requests. So a second proxy, whose timers do not expire during the test, shows the exact answers.
free_port
client[slow]=http://127.0.0.1:$port
launch slow --proxy on --data-dir "$dir/slow" --listen-client-urls "${client[slow]}" --initial-cluster "$cluster" \
	--proxy-failure-wait 3600000 --proxy-refresh-interval 3600000
lists_all() { [ "$(P=${client[slow]} endpoints)" = "$all" ]; }
eventually lists_all || fail "the second proxy does not find the members"
stop m1 m2 m3
K=$KP get /x
[[ $status == 50[23] ]] || fail "status $status: $body"
K=${client[slow]}/v2/keys get /x
want 502 .message "httpproxy: unable to get response from 3 endpoint(s)"
K=${client[slow]}/v2/keys get /x
want 503 .message "httpproxy: zero endpoints currently available"
stop slow

step "step 4: they start, and it works again"
start m1 m2 m3
works() { [ "$(curl -s "$KP/x" | jq -r .node.value)" = 8 ]; }
eventually works || fail "the proxy does not come back"

step "step 5: a fourth member is added, and is among the endpoints in half a minute"
address m4
added() {
	req POST "$P/v2/members" -H 'Content-Type: application/json' -d "{\"peerURLs\":[\"${peer[m4]}\"]}"
	[ "$status" = 201 ]
}
# A member can only be added when all members have been connected for some seconds.
eventually added || fail "m4 is not added: $status $body"
cluster+=",m4=${peer[m4]}" flags[m4]="--initial-cluster-state existing"
start m4
four() { [[ " $(endpoints)" == *" ${client[m4]} "* ]]; }
eventually four || fail "the endpoints are $(endpoints)"
K=$KP put /x value=9
want 200

step "step 6: a read-only proxy"
free_port
ro=http://127.0.0.1:$port
launch ro --proxy readonly --data-dir "$dir/ro" --listen-client-urls "$ro" --initial-cluster "$cluster"
client[ro]=$ro
serves ro
reads() { [ "$(curl -s "$ro/v2/keys/x" | jq -r .node.value)" = 9 ]; }
eventually reads || fail "the readonly proxy does not forward a read: $(curl -s "$ro/v2/keys/x")"
for method in PUT POST DELETE; do
	req $method "$ro/v2/keys/x" -d value=no
	want 501
	same "$body" "" "body"
done

step "step 7: a proxy remembers the members"
same "$(jq -r '.PeerURLs | sort | join(" ")' "$dir/P/proxy/cluster")" "$(printf '%s\n' "${peer[m1]}" "${peer[m2]}" "${peer[m3]}" "${peer[m4]}" | sort | paste -sd' ')" "the file"
stop P
launch P --proxy on --data-dir "$dir/P" --listen-client-urls "$P" --initial-cluster "wrong=http://127.0.0.1:1"
serves P
remembers() { [ "$(curl -s "$KP/x" | jq -r .node.value)" = 9 ]; }
eventually remembers || fail "the proxy does not work with other options: $(curl -s "$KP/x")"

step "step 8: a discovery URL of size 3 and four processes"
token=$KP/_etcd/registry/story
req PUT "$token/_config/size" -d value=3
want 201
registered() { [ "$(curl -s "$token?quorum=true" | jq '.node.nodes | length')" = 3 ]; }
for n in d1 d2 d3 d4; do
	[ $n != d4 ] || eventually registered || fail "the first three do not register"
	address $n
	launch $n --name $n --data-dir "$dir/$n" --listen-client-urls "${client[$n]}" --advertise-client-urls "${client[$n]}" \
		--listen-peer-urls "${peer[$n]}" --initial-advertise-peer-urls "${peer[$n]}" --discovery "$token"
done
for n in d1 d2 d3 d4; do serves $n; done
eventually led d1 d2 d3 || fail "there is no leader"
same "$(curl -s "${client[d2]}/v2/members" | jq -c '[.members[].name] | sort | join(" ")')" '"d1 d2 d3"' "members"
d4() { [ "$(curl -s "${client[d4]}/v2/config/local/proxy" | jq '.endpoints | length')" = 3 ]; }
eventually d4 || fail "the fourth process is not a proxy: $(tail -n 3 "$dir/d4.log")"
{ [ -d "$dir/d4/proxy" ] && [ ! -e "$dir/d4/member" ]; } || fail "the fourth process is not a proxy"
req PUT "${client[d4]}/v2/keys/y" -d value=1
want 201
K=${client[d1]}/v2/keys get "/y?quorum=true"
want 200 .node.value 1
get "/y?quorum=true"
want 404 .errorCode 100
