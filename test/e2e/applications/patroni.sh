#!/usr/bin/env bash
# Two PostgreSQL servers elect their leader with Patroni, through the v3 API of three members with
# TLS and users. First each member fails once, and then the leading PostgreSQL. It runs as root.
# shellcheck disable=SC2154 # scene.sh sets $dir and $port
# shellcheck source=/dev/null
. "$(dirname "$0")/../packages.sh"
# shellcheck source=scene.sh
. "$(dirname "$0")/scene.sh"
declare -A sql=() api=()
ttl=20 # the least that Patroni takes

step "install"
tools=/var/cache/cairn-tests/patroni # PostgreSQL does not run as root, so not in root's home
postgres=$tools/postgresql-18.6
need curl jq || fail "apt-get cannot install curl and jq"
[ -x $postgres/bin/initdb ] ||
	micromamba create -q -y -p $postgres --override-channels -c conda-forge postgresql=18.6 ||
	fail "micromamba cannot install PostgreSQL"
# Patroni starts PostgreSQL through its own interpreter, so that must not lie there either.
python=$tools/python-3.15
[ -x $python/bin/pip ] ||
	micromamba create -q -y -p $python --override-channels -c conda-forge python=3.15 pip ||
	fail "micromamba cannot install Python"
$python/bin/pip install --quiet --root-user-action ignore \
	'patroni[etcd3]==5.0.0' 'psycopg[binary]==3.3.11' ||
	fail "pip cannot install Patroni"

postmaster() { head -n 1 "$dir/$1/data/postmaster.pid" 2>/dev/null; }
gone() { [ -z "$1" ] || ! kill -0 "$1" 2>/dev/null; }
crash() { # NAME
	local pid
	pid=$(postmaster "$1")
	[ -z "${process[$1]:-}" ] || kill9 "$1"
	gone "$pid" || kill -QUIT "$pid" # it ends without a shutdown, and with its children
	eventually gone "$pid"
}
end_all() {
	[ $? = 0 ] || tail -n 25 "$dir"/n?.log >&2
	crash n1
	crash n2
	finish
}
trap end_all EXIT

configure() { # NAME
	free_port && api[$1]=$port
	free_port && sql[$1]=$port
	cp -r prod/clients/patroni "$1"
	cat >"$1/patroni.yml" <<END
scope: shop
name: $1
restapi: {listen: "127.0.0.1:${api[$1]}", connect_address: "127.0.0.1:${api[$1]}"}
etcd3:
  hosts: "${ETCDCTL_ENDPOINTS//https:\/\//}"
  protocol: https
  cacert: $dir/$1/ca.crt
  cert: $dir/$1/client.crt
  key: $dir/$1/client.key
  username: patroni
  password: "$(cat "$1/password")"
bootstrap:
  dcs:
    ttl: $ttl
    loop_wait: 1
    retry_timeout: 9
    postgresql:
      use_pg_rewind: true
      parameters: {fsync: "off", shared_buffers: 16MB}
  initdb: [{encoding: UTF8}, {locale: C}, no-sync]
postgresql:
  listen: "127.0.0.1:${sql[$1]}"
  connect_address: "127.0.0.1:${sql[$1]}"
  data_dir: $dir/$1/data
  bin_dir: $postgres/bin
  pgpass: $dir/$1/pgpass
  authentication:
    superuser: {username: super, password: secret}
    replication: {username: replica, password: secret}
  pg_hba: ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"]
  parameters: {unix_socket_directories: "$dir/$1"}
END
	chown -R nobody: "$1"
}
start_patroni() {
	background "$1" setpriv --reuid=nobody --regid=nogroup --clear-groups --reset-env \
		$python/bin/patroni "$dir/$1/patroni.yml"
}
query() { $postgres/bin/psql -qtAX -h 127.0.0.1 -p "${sql[$1]}" -U super -d postgres -c "$2"; }
gives() { [ "$(query "$1" "$2")" = "$3" ]; }
leads() {
	[ "$(cairn get /service/shop/leader --print-value-only)" = "$1" ] &&
		gives "$1" 'select pg_is_in_recovery()' f
}
streams() { gives "$1" "select status from pg_stat_wal_receiver" streaming; }
has_rows() { gives "$1" 'select count(*) from t' "$rows"; }
rows=0
write() {
	query "$1" 'insert into t values (1)' || fail "$1 has refused a write"
	rows=$((rows + 1))
}

step "the first PostgreSQL leads, and the second follows"
secure_cluster m1 m2 m3
cairn cluster client prod patroni --prefix /service/ --with-password >/dev/null ||
	fail "cluster client has failed"
chmod 755 "$dir"
configure n1
configure n2
start_patroni n1
await leads n1
query n1 'create table t (v int)' || fail "n1 has refused a write"
start_patroni n2
await streams n2

# So one of them is the leader, and one is the member that Patroni asks.
for member in m1 m2 m3; do
	step "$member is killed for longer than the lease, and PostgreSQL takes each write"
	kill9 $member
	for _ in $(seq $((ttl + 3))); do
		write n1
		sleep 1
	done
	start_member $member
	await cairn endpoint health
done
leads n1 || fail "n1 does not lead any more"
gives n1 'select substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)' 00000001 ||
	fail "there was a failover"
await has_rows n2

step "the leading PostgreSQL and its Patroni are killed, and the other takes over"
crash n1
await leads n2
write n2
has_rows n2 || fail "a write is lost"

step "it comes back, and follows"
start_patroni n1
await streams n1
await has_rows n1
step "passed"
