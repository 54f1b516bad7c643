#!/bin/bash
# Tests the built server with clients of other projects, for v3 and v2. An unexpected result is an error. A client
# that cannot be installed here is skipped with a message.
#
#   test/e2e/clients/run.sh            builds the server of this tree
#   CAIRN_BIN=... test/e2e/clients/run.sh   tests another binary; etcd's own takes the same flags
set -u
cd "$(dirname "$0")" || exit 1
. ../packages.sh
. ../../process/cluster.sh
need jq || fail "the test needs jq"
members 1
work=$dir addr=${client[m1]#http://}

ran=0
drive() { # name, command...
	local name=$1
	shift
	timeout "$PATIENCE" "$@" "$addr" || fail "$name got an unexpected result"
	kill -0 "${process[m1]}" 2>/dev/null || fail "$name ended the server: $(tail "$dir/m1.log")"
	ran=$((ran + 1))
}

# Debian's modules only work with Debian's own interpreter.
python=/usr/bin/python3
debian() { # module, package, program
	if "$python" -c "import $1" 2>/dev/null || need "$2"; then
		drive "$2" "$python" "$3"
	else
		skip "$2: it is not installed, and apt-get cannot install it here"
	fi
}
debian etcd3 python3-etcd3 python_etcd3.py
debian etcd3gw python3-etcd3gw python_etcd3gw.py
debian etcd python3-etcd python_etcd.py

npm_package() { # package, version, program
	if command -v npm >/dev/null && mkdir "$work/$1" && cp "$3" "$work/$1/" &&
		(cd "$work/$1" && echo '{"private":true}' >package.json && timeout 300 npm install --no-audit --no-fund --ignore-scripts "$1@$2" >/dev/null 2>&1); then
		drive "npm $1" node "$work/$1/$3"
	else
		skip "npm $1: npm is missing or cannot install it here"
	fi
}
npm_package etcd3 1.1.2 node_etcd3.js
if [ -d "$work/etcd3/node_modules/etcd3" ]; then
	CAIRN_BIN='' CAIRN_NPM_ETCD3=1 NODE_PATH=$work/etcd3/node_modules \
		go test -count 1 -tags e2e ../usecases -run EachPairOfClients || fail "two clients hold one lock"
fi
npm_package node-etcd 7.0.0 node_etcd.js

# Two programs of docs/guide/languages.md, as they stand there but for the port. They print a change and wait for more.
# compat/libraries runs the others.
page() { # program, folder to run in, command...
	local program=$1 dir=$2
	shift 2
	sed "s/localhost:2379/$addr/; s/2379/${addr##*:}/" "page/$program" >"$dir/$program" || fail "$program"
	: >"$work/printed" # the wait may begin before the program, and would read the last one's output
	(cd "$dir" && exec "$@" "$program") >"$work/printed" 2>&1 &
	local pid=$!
	has_printed() { grep -q "^app/color is now blue$" "$work/printed"; }
	is_done() { has_printed || ! kill -0 $pid 2>/dev/null; }
	eventually is_done
	kill $pid 2>/dev/null
	wait $pid 2>/dev/null
	has_printed || fail "$program prints: $(cat "$work/printed")"
	echo "$program ok"
	ran=$((ran + 1))
}
if [ -d "$work/etcd3/node_modules/etcd3" ]; then
	page hello.js "$work/etcd3" node
fi
if command -v java >/dev/null || need default-jdk-headless; then
	page Hello.java "$work" java
else
	skip "Hello.java: java is not installed, and apt-get cannot install it here"
fi

# The other clients need several members, and start their own ones.
export CAIRN_BIN=$binary
apart() { # name, command...: exit code 77 means that the client was skipped
	local name=$1 code=0
	shift
	"$@" || code=$?
	case $code in
	0) ran=$((ran + 1)) ;;
	77) ;;
	*) fail "$name got an unexpected result" ;;
	esac
}
if (cd goclient2 && go mod download) >/dev/null 2>&1; then
	(cd goclient2 && go vet . && go build -o "$work/goclient2" .) || fail "goclient2 does not build"
	apart "Go client/v2" ./cluster.sh timeout "$PATIENCE" "$work/goclient2"
else
	skip "Go client/v2: its modules cannot be downloaded here"
fi
apart patroni ./patroni.sh
apart "certificates and users" ./secure.sh

echo "clients that others made: $ran ran and agree"
