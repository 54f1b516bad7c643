# shellcheck shell=bash
# The part "programs" of guides.sh runs this in a Debian with systemd. The unit worker is that of the guide.
# shellcheck source=/dev/null
. /src/wait.sh
trap 'journalctl --no-pager -n 40 -u worker -u site' ERR
dpkg -x cairn_*.deb files
systemctl stop etcd
cp files/usr/bin/cairn /usr/bin/cairn
cp files/usr/bin/cairn /usr/bin/etcd
systemctl start etcd
cairn put config/color blue
mkdir -p /opt/web /opt/shop

# override UNIT LINE...: adds lines to the section Service.
override() {
	mkdir -p "/etc/systemd/system/$1.service.d"
	printf '%s\n' '[Service]' Environment=ETCDCTL_ENDPOINTS=127.0.0.1:2379 "${@:2}" >"/etc/systemd/system/$1.service.d/test.conf"
	systemctl daemon-reload
}
is() { [ "$(systemctl show -P "$2" "$1")" = "$3" ]; }
answers() { [ "$(curl -fsS -m 60 127.0.0.1:8090)" = "$1" ]; }

# A stopped worker finishes its task. With systemd's default, the program gets the signal, and the task stays.
cat >/opt/shop/send.sh <<'SCRIPT'
trap 'exit 0' TERM
touch /run/begun
until rm /run/finish 2>/dev/null; do sleep 0.1; done
SCRIPT
chmod +x /opt/shop/send.sh
cairn queue add queues/mails anna
override worker KillMode=control-group
for _ in {1..10}; do
	systemctl start worker
	eventually quietly rm /run/begun
	systemctl stop worker
	cairn queue list queues/mails | grep -E 'waiting +0 .* anna'
done
override worker
systemctl start worker
eventually quietly rm /run/begun
systemctl stop --no-block worker
eventually is worker ActiveState deactivating
sleep 1 # an end right at the signal is in doubt
touch /run/finish
eventually is worker ActiveState inactive
is worker Result success
cairn queue list queues/mails 2>&1 | grep 'has no tasks'

# gunicorn gets its socket from systemd, and says that it is ready. A restart for a setting keeps both.
cat >/opt/web/site_app.py <<'PYTHON'
import os
def app(_, respond):
    respond("200 OK", [])
    return [os.environ["COLOR"].encode()]
PYTHON
printf '%s\n' '[Socket]' ListenStream=127.0.0.1:8090 >/etc/systemd/system/site.socket
printf '%s\n' '[Service]' 'ExecStart=/usr/bin/cairn run --env config --watch -- gunicorn site_app:app' >/etc/systemd/system/site.service
override site Type=notify KillMode=mixed WorkingDirectory=/opt/web User=nobody
systemctl start site.socket
answers blue
eventually is site ActiveState active
cairn put config/color green
eventually answers green
is site ActiveState active
systemctl stop site.socket site
is site Result success
cairn put config/color blue
