#!/bin/bash
# A lock while members of the cluster fail.
. "$(dirname "$0")/../../process/cluster.sh"
members 3

# any FUNCTION...: sends the request to the running members in turn, until one answers without a server error.
any() {
	local m
	for m in m1 m2 m3; do
		[ -n "${process[$m]:-}" ] || continue
		K=${client[$m]}/v2/keys "$@"
		[[ $status == [234]?? ]] && return
	done
	return 1
}
renew() { patience=3 any put "/lock/res?prevValue=A" refresh=true ttl=15; }
renewed() { renew && [ "$status" = 200 ]; }
attempt() { patience=3 any put "/lock/res?prevExist=false" value=B ttl=15; }

step "step 1: A holds, B waits"
put "/lock/res?prevExist=false" value=A ttl=15
want 201
from=$((index + 1))
K=$K1 follow B /lock/res $from
attempt
want 412 .errorCode 105

step "step 2: the leader is killed"
lead=$(await_leader)
kill9 "$lead"
eventually renewed || fail "A cannot renew: $status $body"
attempt
want 412 .errorCode 105 .cause /lock/res
told B 0

step "step 3: it is started again, and another is killed"
start "$lead"
eventually led m1 m2 m3 || fail "$lead does not come back"
other=$([ "$lead" = m2 ] && echo m3 || echo m2)
kill9 "$other"
eventually renewed || fail "A cannot renew: $status $body"
attempt
want 412 .errorCode 105
start "$other"
eventually led m1 m2 m3 || fail "$other does not come back"

step "step 4: two members stop, and nothing is granted, renewed or expires"
eventually renewed
put "/short" value=x ttl=8
want 201
stop m2 m3
for try in "put /lock/res?prevValue=A refresh=true ttl=15" "put /lock/res?prevExist=false value=B ttl=15"; do
	$try
	want 500 .errorCode 300
	# Once the member knows that it has no quorum, it refuses a write that is in no log.
	[[ $body == *"request timed out"* || $body == *"cannot reach a leader with a quorum"* ]] ||
		fail "the cause is $(field .cause)"
done
get /lock/res
want 200 .node.value A
get /short
want 200 .node.value x
told B 0

step "step 5: they start again, and there is one owner"
start m2 m3
eventually led m1 m2 m3 || fail "no leader"
# Time has passed in the meantime: A keeps the lock if it renews the key in time. Otherwise B gets it.
eventually any put "/lock/res?prevValue=A" refresh=true ttl=15 || fail "A cannot renew: $status $body"
case $status in
200) owner=A ;;
404)
	attempt
	want 201
	owner=B
	;;
*) fail "A renews: $status $body" ;;
esac
expired() { [ "$(curl -s -o /dev/null -w '%{http_code}' "$K1/short?quorum=true")" = 404 ]; }
eventually expired || fail "an overdue key does not expire"

step "step 6: all members say so"
for k in "$K1" "$K2" "$K3"; do
	K=$k get "/lock/res?quorum=true"
	want 200 .node.value $owner
done
