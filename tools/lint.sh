#!/usr/bin/env bash
# Usage: tools/lint.sh [PART...]     Without a part, the first six run.
#
#   format       gofmt, for all files
#   style        Go code since $style_base: the length of lines, the heads of ifs, && beside ||
#   shell        new scripts and .ci/*, with shellcheck
#   workflows    .github/workflows, with actionlint
#   web          tsc and the rules of console/biome.json; for new files, Biome's recommended rules
#   go           golangci-lint. New files of every module get all checks of .golangci.yml. Old files
#                get vet in the modules of $vetted, and staticcheck in the main one
#   standalone   go vet and staticcheck themselves, whose versions differ from golangci-lint's
#   systems      go vet for the other systems of the packages, and for the client on 32-bit arm
#
# A file is new if the commit $base did not have it, under this name or another one.
set -euo pipefail
cd -P "$(dirname "$0")/.."

base=${LINT_BASE:-bc8fa494}
style_base=${LINT_BASE:-2c3dbc99}
tags=e2e,long # the tag sabotage has its own run: with it, Go compiles most packages again
vetted=(. bench compat compat/frameworks compat/robustness compat/rpc docs/site)
golangci_version=2.16.0
shellcheck_version=0.11.0
actionlint_version=1.7.12

root=$PWD
cache=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/tools
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# list_new follows moves commit by commit, so a file stays old however much it changes later.
list_new() (
	git cat-file -e "$base" || {
		echo "lint needs the commit $base. In a shallow clone, run: git fetch --unshallow" >&2
		exit 1
	}
	cp "$(git rev-parse --git-path index)" "$work/index"
	export GIT_INDEX_FILE=$work/index
	git add --all --intent-to-add
	local git=(git -c core.quotePath=false)
	{
		"${git[@]}" ls-tree -r --name-only "$base" | awk '{ print "old\t" $0 }'
		"${git[@]}" log --reverse --topo-order --format= -M -l0 --name-status "$base..HEAD"
		"${git[@]}" diff -M -l0 --name-status HEAD
		"${git[@]}" ls-files | awk '{ print "now\t" $0 }'
	} | awk -F'\t' '
		$1 == "old" { old[$2] }
		$1 ~ /^R/ && $2 in old { old[$3]; delete old[$2] }
		$1 == "now" && !($2 in old) { print $2 }'
)

# new PATTERN prints the new files whose path matches.
new() { grep -E "$1" "$work/new" || true; }

# from_conda NAME VERSION puts a program on the PATH. It fails on a machine without micromamba.
from_conda() {
	PATH=$cache/$1-$2/bin:$PATH
	[ -x "$cache/$1-$2/bin/$1" ] && return
	command -v micromamba >/dev/null &&
		micromamba create -q -y -p "$cache/$1-$2" --override-channels -c conda-forge "$1=$2"
}

lint_format() {
	gofmt -l . | awk '{ print $0 ": run gofmt" } END { exit (NR > 0) }'
}

lint_style() {
	go run -C tools ./style "$root" "$style_base"
}

lint_shell() {
	local file scripts=()
	while read -r file; do
		if [[ $file == *.sh ]] || head -n 1 "$file" | grep -qE '^#!.*[/ ](ba)?sh\b'; then
			scripts+=("$file")
		fi
	done < <(new '(\.sh|(^|/)[^./]+)$' && find .ci -type f)
	[ ${#scripts[@]} != 0 ] || return 0
	if ! from_conda shellcheck $shellcheck_version && ! command -v shellcheck >/dev/null; then
		# shellcheck source=/dev/null
		. test/e2e/packages.sh
		need shellcheck || { echo "install shellcheck or micromamba" >&2 && exit 1; }
	fi
	shellcheck --external-sources --source-path=SCRIPTDIR --format=gcc "${scripts[@]}"
}

lint_workflows() {
	from_conda shellcheck $shellcheck_version || true # actionlint uses it if it is there
	from_conda actionlint $actionlint_version ||
		GOOS='' GOBIN=$cache/actionlint-$actionlint_version/bin \
			go install github.com/rhysd/actionlint/cmd/actionlint@v$actionlint_version
	actionlint .github/workflows/*.yml
}

lint_web() {
	cd console
	[ node_modules/.package-lock.json -nt package-lock.json ] ||
		npm ci --ignore-scripts --no-audit --no-fund
	PATH=$PWD/node_modules/.bin:$PATH
	biome check
	tsc
	# Copies, because Biome takes the rules of console/biome.json for the files beside it.
	new '\.([cm]?[jt]s|[jt]sx)$' | sed '\,^console/dist/,d' >"$work/scripts"
	[ -s "$work/scripts" ] || return 0
	mkdir "$work/web"
	tar -C "$root" -cf - -T "$work/scripts" | tar -C "$work/web" -xf -
	cd "$work/web"
	echo '{ "linter": { "rules": { "preset": "recommended" } } }' >biome.json
	biome lint --error-on-warnings
}

lint_standalone() {
	for module in "${vetted[@]}"; do
		go -C "$module" vet -tags $tags,sabotage ./...
	done
	go tool -modfile=tools/go.mod staticcheck -tags $tags,sabotage ./...
}

lint_systems() {
	local system
	for system in windows/amd64 darwin/arm64 linux/arm64; do
		GOOS=${system%/*} GOARCH=${system#*/} go vet -tags $tags ./...
	done
	GOOS=linux GOARCH=arm go vet ./client/...
}

# go_runs prints "MODULE SYSTEM TAGS PACKAGE..." for each run of golangci-lint.
go_runs() {
	local file module system with own
	own=$(go env GOOS)
	{
		for module in "${vetted[@]}"; do echo "$module $own $tags ./$module/..."; done
		{ new '\.go$' && git grep -l '^//go:build sabotage' || true; } | sed '\,/testdata/,d' | while read -r file; do
			module=$(dirname "$file")
			until [ -f "$module/go.mod" ]; do module=$(dirname "$module"); done
			with=$tags
			if grep -qE '^//go:build .*!(e2e|long)' "$file"; then with=none; fi
			if grep -q '^//go:build sabotage' "$file"; then with=long,sabotage; fi
			if grep -q '^//go:build .*wine' "$file"; then with=$with,wine; fi
			system=$own
			if [[ $file =~ _windows(_test)?\.go$ ]]; then system=windows; fi
			echo "$module $system $with ./$(dirname "$file")"
		done
	} | awk '!seen[$0]++ { run = $1 " " $2 " " $3; all[run] = all[run] " " $4 }
		END { for (run in all) print run all[run] }' | LC_ALL=C sort
}

# counted PATTERN prints the findings in new files and those that match, and fails if there is one.
counted() {
	awk -F: -v root="$root/" -v old="$1" '
		# golangci-lint does not read the directives of staticcheck.
		function ignored(file, line, check, text, n, found) {
			while ((getline text <file) > 0) {
				if (++n >= line - 1 && n <= line && index(text, "//lint:ignore" check)) found = 1
				if (index(text, "//lint:file-ignore" check) == 1) found = 1
			}
			close(file)
			return found
		}
		FILENAME == ARGV[1] { new[root $0]; next }
		/[(]typecheck[)]$/ || ($1 in new || $0 ~ old) && !ignored($1, $2, $4) { print; failed = 1 }
		END { exit failed }' "$work/new" -
}

# lint_go checks old and new files in one run: most of its time goes into reading the dependencies.
lint_go() {
	# It reads no newer Go than the one that has built it, and conda-forge's build is too old.
	local bin=$cache/golangci-lint-$golangci_version/bin
	PATH=$bin:$PATH
	[ -x "$bin/golangci-lint" ] || GOOS='' GOBIN=$bin \
		go install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$golangci_version
	# Findings in the cache have paths, so each working tree needs its own.
	GOLANGCI_LINT_CACHE=$cache/golangci-cache-$(cksum <<<"$root" | cut -d " " -f 1)
	export GOLANGCI_LINT_CACHE
	local module system with packages old failed=0
	go_runs >"$work/runs"
	# A workspace also loads an unused, old genproto. Its packages clash with those of the new ones.
	mkdir "$work/empty"
	echo "module google.golang.org/genproto" >"$work/empty/go.mod"
	while read -r module system with packages; do
		old='[(]govet[)]$'
		if [ "$module" = . ]; then
			old='[(](govet|unused)[)]$|: S[AT]?[0-9]+: '
		elif [[ " ${vetted[*]} " != *" $module "* ]]; then
			old='^$'
		fi
		# golangci-lint has one cache for each go.mod and --build-tags. With a workspace and GOFLAGS,
		# all runs share one, and so each dependency is read once.
		export GOWORK=off
		if [ "$module" != . ]; then
			GOWORK=$(mktemp -d "$work/XXXX")/go.work
			go work init "$root/$module"
			# An older etcd needs the old genproto, and its own version of etcd's API.
			[[ $module == compat/cmd/etcd* ]] ||
				go work edit -use "$root" -replace "google.golang.org/genproto=$work/empty"
		fi
		# shellcheck disable=SC2086 # a list of words
		GOOS=$system GOGC=${GOGC:-300} GOFLAGS="$(go env GOFLAGS) -tags=$with" golangci-lint run \
			--issues-exit-code 0 --path-mode abs --show-stats=false --output.text.path stdout \
			--output.text.print-issued-lines=false --color never $packages |
			counted "$old" || failed=1
		echo "lint: module $module for $system is done after $SECONDS s"
	done <"$work/runs"
	return $failed
}

[ $# != 0 ] || set -- format style shell workflows web go
list_new >"$work/new"
for part; do
	declare -F "lint_$part" >/dev/null || { sed -n '2,14p' tools/lint.sh >&2 && exit 2; }
	SECONDS=0
	("lint_$part")
	echo "lint: $part passed in $SECONDS s"
done
