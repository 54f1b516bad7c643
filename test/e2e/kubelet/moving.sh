# shellcheck shell=bash
# For the parts that move a release from the stand-in for Bitnami's chart to cairn.
# shellcheck source=writer.sh
. "$(dirname "${BASH_SOURCE[0]}")/writer.sh"
fullname=my-etcd
connect_timeout=1 # a call to an etcd pod that is gone must not keep the writer out of the move
# shellcheck disable=SC2034 # the parts read it
standin=$(dirname "${BASH_SOURCE[0]}")/standin

is_closed() { contains "$(anonymous "$(service)")" "user name is empty" "a put without a user"; }

# begin_with CHART FLAG...
begin_with() {
	helm install my "$@" --wait --timeout "${PATIENCE}s"
	[ -z "$(password)" ] || eventually quietly is_closed
	eventually quietly ctl put greeting hello
}

# refused TEXT CHART FLAG...: the upgrade fails, and leaves the pods alone.
refused() {
	local out before
	before=$(kubectl get statefulsets -o 'jsonpath={.items[*].spec}')
	out=$(helm upgrade my "${@:2}" 2>&1) && fail "Helm accepts ${*:2}"
	contains "$out" "$1" "the refusal"
	same "$(kubectl get statefulsets -o 'jsonpath={.items[*].spec}')" "$before" "the StatefulSets"
}

identity() {
	ctl member list | cut -d , -f 1-4
	service
	password
	kubectl get secret my-etcd-jwt-token --ignore-not-found -o 'jsonpath={.data}' | sha256sum
}

run_upgrade() {
	bash -ec "${1/30m/${PATIENCE}s}"
	rolled_out
}

# move N COMMAND runs a command of the guide for a release with N members.
move() {
	local i before token=
	before=$(identity)
	[ -z "$(password)" ] || token=$(log_in "http://$(service)/v3" "$(password)")
	: >"$written"
	while_writing move run_upgrade "$2"
	echo "$(wc -l <"$written") writes, $(wc -l <"$failed") failed calls" | cat - "$failed" \
		>>"$LAB/logs/$PART-writer.log"
	whole "$1"
	nothing_is_lost
	same "$(identity)" "$before" "the members, the address and the secrets"
	same "$(ctl alarm list)" "" "the alarms"
	for ((i = 0; i < $1; i++)); do
		logs_say $i "took over the data of an etcd"
		post -H "Authorization: $token" "http://$(address_of $i)/v3/kv/put" \
			-d '{"key": "YQ=="}'
	done
}
