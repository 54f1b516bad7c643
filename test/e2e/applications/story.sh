#!/usr/bin/env bash
# Takes one service that run.sh has built through docs/guide/application.md, with the commands of
# that page. Two folders stand for its machines, and a loop for their systemd. nginx passes steady
# calls to the instances, and tries no second one. No call may fail.
# shellcheck disable=SC2154 # scene.sh sets $dir and $port
# shellcheck source=scene.sh
. "$(dirname "$0")/scene.sh"
stack=$1
# shellcheck disable=SC2034 # it begins each line of the output
script=$stack
machines=(a b)
declare -A ports=()

case $stack in
spring)
	code=$BUILT/spring/target/orders.jar health=/actuator/health more=(--files files/orders=config)
	program='java -XX:TieredStopAtLevel=1 -jar orders.jar --spring.profiles.active=prod --server.port='
	;;
fastapi)
	code=$BUILT/fastapi/orders.py health=/healthz more=()
	program="$BUILT/fastapi/venv/bin/uvicorn orders:app --no-access-log --port "
	;;
node)
	code=$BUILT/node/orders.ts health=/healthz more=() program='node orders.ts '
	;;
*) fail "$stack is no stack" ;;
esac

end_all() {
	local status=$? name
	[ $status = 0 ] || tail -n 25 "$dir"/{a,b,nginx,render}.log >&2
	for name in "${!process[@]}"; do [ "$name" = m1 ] || stop "$name"; done
	finish
}
trap end_all EXIT

# unit MACHINE runs the ExecStart of the page, with Restart=always and KillMode=mixed.
unit() {
	local command child=""
	cd "$dir/$1" || exit
	# shellcheck source=/dev/null
	. etc/client.env
	export XDG_STATE_HOME=$PWD/state
	unset ETCDCTL_COMMAND_TIMEOUT ETCDCTL_DIAL_TIMEOUT
	command=$(printed guide/application ExecStart | sed -n '/^ExecStart=/,/[^\\]$/p' | sed "
		s|ExecStart=cairn-client run|cairn run --meta version=$(cat version) ${more[*]}|
		s|/etc/orders|etc|; s|:8080|127.0.0.1:${ports[$1]}|; s|/healthz|$health|
		s|/opt/orders/server|$program${ports[$1]}|")
	trap 'kill "$child"; wait "$child"; echo $? >status; exit' TERM
	while :; do
		eval "exec $command" &
		child=$!
		wait $child
		sleep 2 &
		child=$!
		wait $child
	done
}

ssh() { # root@MACHINE 'systemctl ...'
	local machine=${1#root@}
	[ -z "${process[$machine]:-}" ] || stop "$machine"
	[[ $2 != *restart* ]] || background "$machine" unit "$machine"
}

install_code() { # VERSION
	local machine
	for machine in "${machines[@]}"; do
		cp "$code" "$machine/new"
		[ "$1" != broken ] || echo 'this is no program(' >"$machine/new"
		mv "$machine/new" "$machine/${code##*/}" # a JVM keeps reading its old file
		echo "$1" >"$machine/version"
	done
}

# follow TEXT [SED] runs the block of the page that has the text, until a command fails. It runs in
# this shell, which owns the units.
follow() {
	local commands
	commands=$(printed guide/application "$1" | sed -E "${2:-}
		s/\|\| exit$/|| return/; s/^(cairn|printf|mkdir|age-keygen) .*/& || return/")
	eval "$commands" </dev/null >>"$dir/page.log" 2>&1
}

as() { # USER COMMAND...
	local status
	# shellcheck source=/dev/null
	. "prod/clients/$1/client.env"
	: >page.log
	"${@:2}"
	status=$?
	# shellcheck source=/dev/null
	. prod/admin.env
	return $status
}

succeeds() { as ci "$@" || fail "$(cat page.log)"; }
fails_with() { # PATTERN COMMAND...
	! as ci "${@:2}" || fail "it has succeeded: $(cat page.log)"
	grep -qE "$1" page.log || fail "the cause is not named: $(cat page.log)"
}
deploy() { follow 'for machine' "s/^machines=.*/local machines='${machines[*]}'/"; }

answers() { [ "$(curl -fsS -m 10 "127.0.0.1:${ports[$1]}${3:-/}")" = "$2" ]; }
all_answer() { # TEXT [PATH]
	local machine
	for machine in "${machines[@]}"; do
		answers "$machine" "$@" || fail "$machine does not answer with $1"
	done
}
listed() { [ "$(grep -c 'server 127.0.0.1:[0-9]*;' nginx.conf)" = "$1" ]; }

start_nginx() {
	mkdir -p nginx/conf.d nginx/templates
	cat >nginx/conf.d/nginx.toml <<END
[template]
src = "nginx.tmpl"
dest = "$dir/nginx.conf"
reload_cmd = "test ! -s $dir/pid || nginx -e stderr -s reload -c $dir/nginx.conf"
END
	cat >nginx/templates/nginx.tmpl <<END
daemon off; pid $dir/pid; events {}
http {
  access_log off; client_body_temp_path $dir/t; proxy_temp_path $dir/t;
  fastcgi_temp_path $dir/t; uwsgi_temp_path $dir/t; scgi_temp_path $dir/t;
  upstream orders {
    {{range service "orders"}}server {{.Address}};
    {{end}}server 127.0.0.1:1 down;
  }
  server {
    listen 127.0.0.1:${ports[nginx]};
    location / { proxy_pass http://orders; proxy_next_upstream off; proxy_set_header Host orders; }
  }
}
END
	background render cairn render --confdir nginx --watch
	await listed 2
	background nginx nginx -e stderr -c "$dir/nginx.conf"
	await curl -fsS "127.0.0.1:${ports[nginx]}"
	background calls curl -s -m "$PATIENCE" --rate 10/s -H 'Connection: close' -o /dev/null \
		-w '%{stderr}%{http_code} %{exitcode}\n' "127.0.0.1:${ports[nginx]}/?[1-1000000]"
}

start_prometheus() {
	eval "$(printed cookbook/prometheus targets.tmpl)"
	eval "$(printed cookbook/prometheus file_sd_configs)"
	echo 'global: {scrape_interval: 2s}' >>prometheus.yml
	background discovery eval "exec $(printed cookbook/prometheus 'render --confdir')"
	background prometheus prometheus --config.file prometheus.yml --storage.tsdb.path tsdb \
		--web.listen-address "127.0.0.1:${ports[prometheus]}"
}
# scraped TEXT compares the label and the metric of each instance. Only one stack has metrics.
scraped() {
	[ "$stack" = node ] || return 0
	curl -fsS -G "127.0.0.1:${ports[prometheus]}/api/v1/query" \
		--data-urlencode 'query=orders_version{job="orders"}' |
		jq -r '[.data.result[] | "\(.metric.version)=\(.value[1])"] | join(" ")' | grep -x "$1"
}

step "a user, settings and a secret"
secure_cluster m1
for text in 'prod orders' 'age-keygen -o' 'prod ci'; do follow "$text" || fail "$(cat page.log)"; done
if [ "$stack" = spring ]; then
	{
		cairn apply "$BUILT/spring/config" files/orders --yes &&
			cairn cluster client prod orders --read files/orders &&
			cairn cluster client prod ci --prefix files/orders
	} >page.log 2>&1 || fail "$(cat page.log)"
fi
for name in "${machines[@]}" nginx prometheus; do free_port && ports[$name]=$port; done
for machine in "${machines[@]}"; do mkdir "$machine" && cp -r prod/clients/orders "$machine/etc"; done

step "a start"
touch slow # the JVM then needs 40 s more
install_code 1
for machine in "${machines[@]}"; do ssh "$machine" 'systemctl restart orders'; done
start_nginx
[ "$stack" != node ] || start_prometheus
all_answer '1 db.internal correct horse'
[ "$stack" != spring ] || all_answer production /stage
await scraped '1=1 1=1'

step "a good setting"
succeeds follow db2
all_answer '1 db2.internal correct horse'
rm slow

step "a bad setting, a retry, and the correction"
fails_with halted follow db2 s/db2.internal/nowhere/
await listed 2
all_answer '1 db2.internal correct horse'
if [ "$stack" = fastapi ]; then
	fails_with halted follow --retry
	await listed 2
fi
succeeds follow db2

step "a new password"
[ "$stack" != spring ] || # the file of the profile changes, too
	cairn put files/orders/application-prod.yaml 'orders.stage: renewed' >/dev/null
succeeds follow battery
all_answer '1 db2.internal battery staple'
[ "$stack" != spring ] || all_answer renewed /stage

step "a deploy of broken code ends at the first machine"
install_code broken
fails_with "127.0.0.1:${ports[a]}" deploy
answers b '1 db2.internal battery staple' || fail "the second machine was restarted"

step "a deploy of good code"
install_code 2
succeeds deploy
all_answer '2 db2.internal battery staple'
await scraped '2=2 2=2'

step "a stop"
ssh a 'systemctl stop orders'
printed guide/application ExecStart | grep -qx "SuccessExitStatus=$(cat a/status)" ||
	same "$(cat a/status)" 0 "systemd would call this a failure: the exit code"
await listed 1
await scraped '2=2'

step "a start while the store is down"
stop m1
ssh a 'systemctl restart orders'
await answers a '2 db2.internal battery staple'
start_member m1
await listed 2
succeeds eval 'cairn services orders --wait --instances 2 >page.log 2>&1'

step "no call has failed"
kill -0 "${process[calls]}" || fail "the caller has ended early"
stop calls
! grep -vx '200 0' calls.log | sort | uniq -c | grep . || fail "these calls have failed"
[ -s calls.log ] || fail "no call was made"

step "the end of the service"
ssh b 'systemctl stop orders'
follow 'systemctl disable' 's/10.0.0.4/a/' || fail "$(cat page.log)"
same "$(cairn services 2>&1)" 'No services were found.'
step "passed, with $(wc -l <calls.log) calls"
