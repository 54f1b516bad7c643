#!/usr/bin/env bash
# Installs, checks and builds services in three languages, and takes each through
# docs/guide/application.md. It needs Java, Maven, Python and Node.js, and their registries.
#
#   test/e2e/applications/run.sh          all of them; CAIRN_BIN=... takes another binary
#   test/e2e/applications/run.sh STACK...  some of spring, fastapi and node
# shellcheck disable=SC2329 # the name of a stack chooses its function
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=/dev/null
. ../packages.sh
need age curl jq nginx prometheus
export BUILT=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/applications

build_spring() { mvn --batch-mode --quiet package; }

build_fastapi() {
	[ -x venv/bin/pip ] || python3.15 -m venv venv
	venv/bin/pip install --quiet --group service --group checks
	venv/bin/ruff check --quiet orders.py
	venv/bin/ruff format --quiet --diff orders.py
	venv/bin/mypy orders.py
}

build_node() { # the step lint runs Biome
	npm install --silent --engine-strict --ignore-scripts --no-audit --no-package-lock
	node_modules/.bin/tsc
}

[ $# != 0 ] || set -- spring fastapi node
mkdir -p "$BUILT"
for stack; do
	cp -a "$stack" "$BUILT"
	(
		cd "$BUILT/$stack"
		"build_$stack"
	)
done

# The stories mostly wait, so they all run at once.
stories=() status=0
for stack; do
	./story.sh "$stack" &
	stories+=($!)
done
for story in "${stories[@]}"; do wait "$story" || status=1; done
exit $status
