#!/usr/bin/env bash
# fetch.sh zookeeper|consul prints the version of a store, and then its class path or its program.
# It downloads the store once into the user's cache. It installs no package, so no service starts.
set -euo pipefail
fail() { echo "$1" >&2 && exit 1; }
dependency() {
	printf '<dependency><groupId>%s</groupId><artifactId>%s</artifactId>' "$1" "$2"
	printf '<version>%s</version></dependency>\n' "$3"
}
dir=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/cairn/$1
case $1 in
zookeeper)
	version=3.10.0
	dir=$dir-$version
	command -v java >/dev/null || fail "install Java 25"
	if [ ! -d "$dir/lib" ]; then
		command -v mvn >/dev/null || fail "install Maven 3.10"
		mkdir -p "$dir"
		cd "$dir"
		{
			echo '<project><modelVersion>4.0.0</modelVersion><groupId>bench</groupId>'
			echo '<artifactId>rival</artifactId><version>1</version><dependencies>'
			dependency org.apache.zookeeper zookeeper $version
			# Its server needs these, too. They have the versions of its own release.
			dependency io.dropwizard.metrics metrics-core 4.1.12.1
			dependency org.xerial.snappy snappy-java 1.1.10.5
			dependency org.slf4j slf4j-simple 2.0.13
			echo '</dependencies></project>'
		} >pom.xml
		mvn --batch-mode --quiet dependency:copy-dependencies -DexcludeGroupIds=ch.qos.logback >&2 ||
			fail "Maven cannot download ZooKeeper"
		mv target/dependency lib
	fi
	echo $version
	echo "$dir/lib/*"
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
