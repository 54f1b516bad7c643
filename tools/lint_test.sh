#!/usr/bin/env bash
# Tests lint.sh in a small repository: a fault fails in a new file, and passes in a moved old one.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
"$root/tools/lint.sh" web # installs Biome
go test -C "$root/tools" ./style
repo=$(mktemp -d)
trap 'rm -rf "$repo"' EXIT
cd "$repo"
git init -q
commit() { git add -A && git -c user.name=test -c user.email=test@localhost commit -qm "$1"; }

passes() { tools/lint.sh "$@" >/dev/null || { echo "FAIL: lint $* refuses old files" && exit 1; }; }
# fails PART TEXT...
fails() {
	local out text
	if out=$(tools/lint.sh "$1" 2>&1); then out=passed; fi
	for text in "${@:2}"; do
		grep -q "$text" <<<"$out" || { echo "FAIL: lint $1 does not report $text: $out" && exit 1; }
	done
}

mkdir -p .ci tools console/src other
sed 's/^vetted=.*/vetted=(.)/' "$root/tools/lint.sh" >tools/lint.sh
chmod +x tools/lint.sh
cp -r "$root/tools/style" tools
cp -r "$root"/{.golangci.yml,.github} .
cp "$root"/console/{biome,tsconfig}.json console
ln -s "$root/console/node_modules" console
printf 'module p\n\ngo 1.27\n' | tee go.mod | sed 's/ p$/ other/' >other/go.mod
unchecked() { printf 'package p\n\nfunc %s(f func() error) { f() }\n' "$1"; }
unchecked Old >old.go
printf '#!/bin/sh\ncd dir\nls\n' >old.sh
echo 'export const a: any = 1;' >console/src/old.ts
commit base
LINT_BASE=$(git rev-parse HEAD)
export LINT_BASE

mv old.go moved.go
mv old.sh moved.sh
mv console/src/{old,moved}.ts
passes
commit move
unchecked Rewritten >moved.go
commit rewrite
passes go

echo 'package p; func f(a bool) { if f(a); a {} }' >head.go
printf 'var _ = a || b && c\n// %098d\n' 0 >>head.go
fails style 'head.go:1:.*own line' 'head.go:2:.*brackets' 'head.go:3:.*101 columns'
rm head.go
cp moved.sh script
fails shell 'script:.*SC2164'
cp console/src/{moved,new}.ts
fails web 'new.ts.*noExplicitAny'
echo 'export const a: string = 1;' >console/src/moved.ts
fails web 'moved.ts.*TS2322'
(printf '//go:build e2e\n\n' && unchecked Tagged) >new_test.go
unchecked New >other/new.go
unchecked OfWindows >new_windows.go
echo 'func Wrong(a int) bool { a = a; return a == a }' >>moved.go
fails go 'new_test.go.*errcheck' 'other/new.go.*errcheck' 'moved.go.*govet' 'moved.go.*SA4000' \
	'new_windows.go.*errcheck'
printf 'package p\n\nimport "syscall"\n\nvar _ = syscall.SIGSTOP\n' >signal.go
fails systems 'signal.go.*SIGSTOP'
rm signal.go
echo 'var _ = undefined' >>moved.go
fails go typecheck
echo ok
