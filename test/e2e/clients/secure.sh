#!/bin/bash
# Tests a member with TLS and users: Debian's python3-etcd3 and curl log in with passwords, with signed tokens and
# with certificates. Exit code 77 means that the test was skipped. CAIRN_BIN is the server.
set -eu
cd "$(dirname "$0")"
python=/usr/bin/python3
. ../packages.sh
if ! need openssl python3-etcd3; then
	skip "certificates and users: openssl or python3-etcd3 is not installed"
	exit 77
fi
. ../../process/cluster.sh
work=$dir
issue_rsa() { # file, subject, lines of extensions
	openssl req -newkey rsa:2048 -nodes -keyout "$work/$1-key.pem" -subj "$2" -out "$work/$1.csr" 2>/dev/null
	printf '%b' "$3" >"$work/$1.ext"
	openssl x509 -req -in "$work/$1.csr" -CA "$work/ca.pem" -CAkey "$work/ca-key.pem" -CAcreateserial -days 2 -extfile "$work/$1.ext" -out "$work/$1.pem" 2>/dev/null
}
openssl req -x509 -newkey rsa:2048 -nodes -keyout "$work/ca-key.pem" -subj "/CN=test CA" -days 2 -out "$work/ca.pem" 2>/dev/null
issue_rsa server "/O=cairn" "subjectAltName=IP:127.0.0.1,DNS:localhost\nextendedKeyUsage=serverAuth\n"
for name in root ann nobody; do
	subject=/CN=$name
	[ $name = nobody ] && subject=/O=nobody
	issue_rsa $name "$subject" "extendedKeyUsage=clientAuth\n"
done
openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out "$work/jwt.pem" 2>/dev/null
openssl pkey -in "$work/jwt.pem" -pubout -out "$work/jwt.pub" 2>/dev/null

ctl() { "$CAIRN_BIN" ctl --endpoints "https://$addr" --cacert "$work/ca.pem" --cert "$work/nobody.pem" --key "$work/nobody-key.pem" "$@"; }
for tokens in simple "jwt,pub-key=$work/jwt.pub,priv-key=$work/jwt.pem,sign-method=PS256,ttl=5m"; do
	free_port && addr=127.0.0.1:$port
	free_port && peer=127.0.0.1:$port
	rm -rf "$work/data"
	launch m1 --data-dir "$work/data" --listen-client-urls "https://$addr" --advertise-client-urls "https://$addr" \
		--listen-peer-urls "http://$peer" --initial-advertise-peer-urls "http://$peer" --initial-cluster "default=http://$peer" \
		--cert-file "$work/server.pem" --key-file "$work/server-key.pem" --trusted-ca-file "$work/ca.pem" --client-cert-auth \
		--auth-token "$tokens"
	way=(curl -sS --cacert "$work/ca.pem" --cert "$work/nobody.pem" --key "$work/nobody-key.pem")
	eventually quietly "${way[@]}" "https://$addr/health" || fail "the server does not serve: $(tail "$dir/m1.log")"
	ctl user add root:secret >/dev/null
	ctl user grant-role root root >/dev/null
	ctl user add ann:pass >/dev/null
	ctl role add app >/dev/null
	ctl role grant-permission app readwrite app/ --prefix >/dev/null
	ctl user grant-role ann app >/dev/null
	ctl put secret/key hidden >/dev/null
	ctl auth enable >/dev/null
	timeout "$PATIENCE" "$python" python_users.py "$addr" "$work" || fail "python3-etcd3 got an unexpected result with tokens ${tokens%%,*}"

	# The gateway ignores the name in a certificate, and accepts a token.
	body='{"key":"c2VjcmV0L2tleQ=="}'
	"${way[@]}" -d "$body" "https://$addr/v3/kv/range" | grep -q "user name is empty" || fail "the gateway accepts a request without a user"
	curl -sS --cacert "$work/ca.pem" --cert "$work/root.pem" --key "$work/root-key.pem" -d "$body" "https://$addr/v3/kv/range" | grep -q "user name is empty" ||
		fail "the gateway takes a certificate for a user"
	token=$("${way[@]}" -d '{"name":"root","password":"secret"}' "https://$addr/v3/auth/authenticate" | sed 's/.*"token":"\([^"]*\)".*/\1/')
	"${way[@]}" -H "Authorization: $token" -d "$body" "https://$addr/v3/kv/range" | grep -q aGlkZGVu || fail "the gateway rejects a valid token"
	curl -sS --cacert "$work/ca.pem" "https://$addr/health" >/dev/null 2>&1 && fail "a client without a certificate is served"
	kill "${process[m1]}"
	wait "${process[m1]}" || fail "the server has ended with an error"
	unset "process[m1]"
	echo "tokens ${tokens%%,*}: python3-etcd3 and curl ok"
done
