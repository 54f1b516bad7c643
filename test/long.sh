#!/usr/bin/env bash
# Runs the tests that have the build tag long, and the examples that need a server.
# Arguments go to "go test". test/sim and test/virtual have steps of their own in .ci/run.
set -euo pipefail
cd "$(dirname "$0")/.."

files=() packages=()
while read -r file; do
	files+=("$file")
	packages+=("${file%/*}")
done < <(grep -rlE --include '*_test.go' --exclude-dir={sim,virtual,node_modules} \
	'^//go:build (.* )?long( |$)' . | sort)
names=$(sed -nE 's/^func ((Test|Fuzz)[^(]*)\(.*/\1/p' "${files[@]:?no file has the tag}" |
	paste -sd '|' -)
while read -r file; do
	packages+=("${file%/*}")
done < <(grep -rlF --include '*_test.go' 'examples.Main(' ./client)

exec "${GO:-go}" test -tags long -run "^($names|Example.*)\$" "${packages[@]}" "$@"
