# shellcheck shell=bash
# The part "application" of guides.sh follows docs/guide/application.md, with users and TLS.
# shellcheck disable=SC2154 # guides.sh sets $packages, $debian and $version

serves() { [ "$(curl -fsS -m 10 10.0.0.4:8080/healthz)" = "$1" ]; }
is_listed() { [ -n "$(cairn get orders/ --prefix)" ]; }
unit_is() { [ "$(each 4 "systemctl show -P $1 orders")" = "$2" ]; }
start_member() {
	cairn --config-file prod/m1/cairn.yaml >>member.log 2>&1 &
	member=$!
}

application() (
	podman image exists debian || podman import -q "$debian" debian
	dpkg -x cairn_*_amd64.deb /run/orders
	podman load -q -i cairn-*-client-amd64.tar
	cd /run/orders || exit
	PATH=$PWD/usr/bin:$PATH
	set -x
	cat >server <<'PYTHON'
#!/usr/bin/python3
import http.server, os, signal
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write("{DB_HOST} {DB_PASSWORD}".format(**os.environ).encode())
signal.signal(signal.SIGHUP, lambda *_: print("reloaded", flush=True))
http.server.HTTPServer(("", 8080), Handler).serve_forever()
PYTHON
	chmod +x server
	ip link add orders type veth
	ip address add 10.0.0.4/24 dev orders
	ip link set orders up
	ip link set veth0 up
	cairn cluster new prod --local --member m1=10.0.0.4:12379
	start_member
	cairn cluster init prod
	# shellcheck source=/dev/null
	. prod/admin.env

	podman run -d --name 10.0.0.4 --network host --cap-add SYS_ADMIN -v "$packages:/src:ro" \
		debian /sbin/init systemd.mask=etcd.service
	eventually quietly each 4 'systemctl is-active basic.target'
	each 4 'apt-get -qq install -y /src/cairn-client_*_amd64.deb >/dev/null; mkdir /opt/orders'
	scp server 10.0.0.4:/opt/orders
	for step in 'prod orders' 'age-keygen -o' useradd 'prod ci'; do
		commands=$(printed application "$step")
		eval "$commands" </dev/null
	done

	# A reload keeps the program, a change restarts it, and a stop is no failure.
	printed application ExecStart | ssh 10.0.0.4 'cat >/etc/systemd/system/orders.service'
	each 4 'systemctl enable --now orders'
	eventually quietly is_listed
	serves 'db.internal correct horse'
	each 4 'systemctl reload orders'
	eventually quietly each 4 'journalctl -u orders | grep reloaded'
	(
		# shellcheck source=/dev/null
		. prod/clients/ci/client.env
		for step in db2 --retry 'for machine' battery; do
			eval "$(printed application "$step")" </dev/null
		done
	)
	serves 'db2.internal battery staple'
	unit_is NRestarts 0
	each 4 'systemctl stop orders'
	unit_is Result success
	test -z "$(cairn get orders/ --prefix)"

	kill $member
	wait $member || true
	each 4 'systemctl start orders'
	eventually quietly serves 'db2.internal battery staple'
	each 4 'systemctl stop orders'
	start_member

	podman cp 10.0.0.4:/etc/orders /etc/orders
	mkdir image
	cp server image
	printf '%s\n' 'FROM debian' 'COPY server /opt/orders/' "$(printed application ENTRYPOINT)" \
		>image/Dockerfile
	podman build -q --network none -t orders image
	printed application 'docker run' | bash -ex
	eventually quietly is_listed
	serves 'db2.internal battery staple'
	podman stop orders
	test -z "$(cairn get orders/ --prefix)"
	eval "$(printed application 'systemctl disable')" </dev/null
	test "$(cairn services 2>&1)" = 'No services were found.'
	kill $member
	ip link del orders
)
