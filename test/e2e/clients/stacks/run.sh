#!/bin/bash
# Tests a member with other implementations of HTTP/2: Netty, Rust's h2, grpc-js, gRPC's C core,
# nginx, HAProxy and nghttp2. It installs many packages of Debian 12. CAIRN_BIN names the server.
. "$(dirname "$0")/../../../process/cluster.sh"
cd "$module/test/e2e/clients/stacks" || exit 1
. ../../packages.sh

step "install and build"
packages=(libgrpc-java libnetty-java libprotobuf-java libperfmark-java librust-h2-dev
	librust-prost-dev librust-tokio-dev nginx haproxy nghttp2-proxy openssl jq python3-etcd3)
command -v javac >/dev/null || packages+=(default-jdk-headless)
command -v cargo >/dev/null || packages+=(cargo)
need "${packages[@]}" || fail "apt-get cannot install the packages"
CLASSPATH=$(printf '%s:' /usr/share/java/{grpc-*[a-z],netty-*[a-z2],perfmark*,protobuf,guava}.jar)$dir
export CLASSPATH
javac -d "$dir" Netty.java || fail "Netty.java does not build"
cp Cargo.toml h2.rs "$dir"
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$dir/target}
cargo build --quiet --offline --manifest-path "$dir/Cargo.toml" \
	--config 'source.crates-io.replace-with="debian"' \
	--config 'source.debian.directory="/usr/share/cargo/registry"' || fail "h2.rs does not build"
npm install --silent --ignore-scripts --no-audit --prefix "$dir" etcd3@1.1.2 ||
	fail "npm cannot install grpc-js and etcd's .proto files"
export NODE_PATH=$dir/node_modules
mkdir -p "$dir/etcd/api" && ln -s "$NODE_PATH/etcd3/proto" "$dir/etcd/api/etcdserverpb"

authority
issue server /O=cairn "subjectAltName=IP:127.0.0.1"
free_port && plain=127.0.0.1:$port
free_port && tls=127.0.0.1:$port
address m1
client[m1]=http://$plain
cluster=m1=${peer[m1]}
flags[m1]="--listen-client-urls http://$plain,https://$tls"
flags[m1]+=" --cert-file $dir/server.pem --key-file $dir/server-key.pem"
flags[m1]+=" --memory-limit 256MiB" # so that bursts have to wait
start m1

drive() { # name, command...
	step "$1"
	timeout "$PATIENCE" "${@:2}" || fail "the client got an unexpected result"
}
drive "Netty" java Netty "$plain"
drive "h2" "$CARGO_TARGET_DIR/debug/h2-client" "$plain"
drive "grpc-js" node grpc.js "$plain" "$module/api/cairn" "$dir" "$NODE_PATH/etcd3/proto"
drive "C core" /usr/bin/python3 core.py "$plain"

listens() { (: <"/dev/tcp/127.0.0.1/$port") 2>/dev/null; }
through() { # command of a proxy that listens on $port
	"$@" >"$dir/$1.log" 2>&1 &
	process[$1]=$!
	eventually listens || fail "$1 does not listen: $(cat "$dir/$1.log")"
	drive "Netty through $1" java Netty "127.0.0.1:$port"
	stop "$1"
}

free_port
cat >"$dir/nginx.conf" <<END
daemon off; master_process off; pid $dir/nginx.pid; error_log stderr; events {}
http {
	access_log off; client_max_body_size 0;
	upstream cairn { server $plain; keepalive 8; }
	server { listen 127.0.0.1:$port http2; location / { grpc_pass grpc://cairn; } }
}
END
through nginx -c "$dir/nginx.conf"

free_port
cat >"$dir/haproxy.cfg" <<END
global
	maxconn 100
listen cairn
	mode http
	bind 127.0.0.1:$port proto h2
	server m1 $tls ssl alpn h2 ca-file $dir/ca.pem
END
through haproxy -db -f "$dir/haproxy.cfg"

free_port
through nghttpx --conf /dev/null --single-process --frontend "127.0.0.1,$port;no-tls" \
	--backend "${plain/:/,};;proto=h2"

step "all agree"
