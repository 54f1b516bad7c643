#!/usr/bin/env bash
# fetch.sh zookeeper|consul prints the version of a store, and then its class path or its program.
# It downloads the store once into the user's cache. It installs no package, so no service starts.
set -euo pipefail
fail() { echo "$1" >&2 && exit 1; }
dir=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/cairn/$1
case $1 in
zookeeper)
	command -v java >/dev/null || fail "install Java: apt-get install default-jre-headless"
	mkdir -p "$dir"
	cd "$dir"
	if [ ! -s version ]; then
		rm -f ./*.deb
		apt-get -qq download lib{zookeeper,slf4j,dropwizard-metrics,snappy,commons-io,netty}-java >&2 ||
			fail "run apt-get update, on Debian"
		for package in ./*.deb; do dpkg -x "$package" .; done
		dpkg -f libzookeeper-java_*.deb Version >version
		rm ./*.deb
	fi
	cut -d- -f1 version
	jars=("$dir"/usr/share/java/{zookeeper{,-jute},slf4j-{api,simple},metrics-core,snappy-java,commons-io}.jar
		"$dir"/usr/share/java/netty-{buffer,codec,common,handler,transport}.jar)
	IFS=:
	echo "${jars[*]}"
	;;
consul)
	program=${CONSUL_PROGRAM:-$dir/bin/consul}
	[ -n "${CONSUL_PROGRAM:-}" ] || [ -x "$program" ] ||
		micromamba create -q -y -p "$dir" --override-channels -c conda-forge consul >&2 ||
		fail "install micromamba, or name Consul with CONSUL_PROGRAM"
	CHECKPOINT_DISABLE=1 "$program" version | sed -n '1s/^Consul v\{0,1\}//p'
	echo "$program"
	;;
esac
