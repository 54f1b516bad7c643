# shellcheck shell=bash
# For scripts that source this file. Each function installs the libraries of one language into
# $installed, and builds and checks its programs there: the driver, and those of the manual.

sources=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
installed=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/libraries
# shellcheck source=/dev/null
. "$sources/../../test/e2e/packages.sh"

# is_installed FILE FOLDER: the libraries in the folder are those of this list.
is_installed() { cmp -s "$1" "$2/installed"; }

install_python() (
	mkdir -p "$installed/python" && cd "$installed/python" || exit
	if ! is_installed "$sources/python/requirements.txt" .; then
		python3.15 -m venv --clear env
		env/bin/pip install --quiet --only-binary :all: -r "$sources/python/requirements.txt"
		cp "$sources/python/requirements.txt" installed
	fi
	rm -f ./*.py
	cp "$sources"/python/{*.py,pyproject.toml} "$sources/../../examples/shop/shop.py" .
	env/bin/ruff check --quiet ./*.py
	env/bin/ruff format --quiet --diff ./*.py
	env/bin/mypy --no-error-summary ./*.py
)

install_node() (
	mkdir -p "$installed/node" && cd "$installed/node" || exit
	rm -f ./*.ts
	cp "$sources"/node/*.{json,ts} .
	if ! is_installed package-lock.json .; then
		npm ci --silent --engine-strict --ignore-scripts --no-audit --no-fund
		cp package-lock.json installed
	fi
	node_modules/.bin/tsc # Biome runs in tools/lint.sh
)

install_java() (
	mkdir -p "$installed/java" && cd "$installed/java" || exit
	if ! is_installed "$sources/java/pom.xml" .; then
		rm -rf lib
		cp "$sources/java/pom.xml" .
		mvn --quiet --batch-mode -DoutputDirectory=lib \
			org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
		cp pom.xml installed
	fi
	# The jars name annotations that jetcd excludes, which is what "classfile" would report.
	javac --release 25 -Xlint:all,-classfile -Werror -cp 'lib/*' -d classes "$sources"/java/*.java
)

install_rust() (
	need jq protobuf-compiler libprotobuf-dev # etcd-client compiles etcd's .proto files
	mkdir -p "$installed/rust/crate" && cd "$installed/rust/crate" || exit
	export CARGO_TARGET_DIR=$installed/rust
	rm -rf src tests
	cp -rp "$sources"/rust/{Cargo.*,src} .
	cargo fmt --check
	# The library's own tests are built here, too, so that all share one build of the dependencies.
	local manifest
	manifest=$(cargo metadata --quiet --locked --format-version 1 --filter-platform host-tuple |
		jq -r '.packages[] | select(.name == "etcd-client") | .manifest_path')
	cp -rp "${manifest%/*}/tests" .
	cargo build --quiet --locked --bins --test client --test namespace
	cargo clippy --quiet --locked --bins -- -D warnings
)
