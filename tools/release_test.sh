#!/usr/bin/env bash
# Tests release.sh with the real runner and fake steps, in a small repository.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
export TRACE=$dir/trace XDG_CACHE_HOME=$dir/cache
export GIT_{AUTHOR,COMMITTER}_NAME=t GIT_{AUTHOR,COMMITTER}_EMAIL=t@localhost
git init -q "$dir/repo"
cp --parents .gitignore .ci/{runner,results}.sh tools/release.sh deploy/helm/cairn/Chart.yaml \
	internal/base/buildinfo/buildinfo.go "$dir/repo"
cd "$dir/repo"
git commit -qm first --allow-empty

mkdir -p test/release
printf '\t{"0.1.0", "%.8s"},\n' "$(git rev-parse HEAD)" >test/release/release.go
printf '## Unreleased\n\nA change.\n' >CHANGELOG.md
cat >Makefile <<'END'
dist:
	mkdir dist
fixtures records promises:
	test $@ != "$(FAIL)"
	test "$(CI) $(GOFLAGS)" = "true -buildvcs=false"
END
cat >.ci/run <<'END'
#!/usr/bin/env bash
set -euo pipefail
. .ci/runner.sh
build_program() { echo internal/base/buildinfo/buildinfo.go; }
list_tools() { echo go; }
note() { echo "$1" >>"$TRACE"; [ "$1" != "$FAIL" ]; }
suite change 1
step short real 1 note short
suite release 2
step long real 1 note long
suite nightly 1
step chart real 1 note chart
main "$@"
END
chmod +x .ci/run
git add --all
git commit -qm second

expect() { # WHAT WANTED GOT
	[ "$2" != "$3" ] || return 0
	cat "$dir/out"
	echo "FAIL: $1 is \"$3\", and not \"$2\""
	exit 1
}

attempt() { # FAILING_STEP STEPS_THAT_RUN
	local status=0 before
	before=$(git show-ref)
	: >"$TRACE"
	FAIL=$1 VERSION=$version CHECKS=short tools/release.sh >"$dir/out" 2>&1 || status=1
	expect "the list of steps" "$2" "$(paste -sd ' ' "$TRACE")"
	if [ "$1" = none ]; then
		expect "the status" 0 $status
	else
		expect "the status" 1 $status
		expect "the list of branches and tags" "$before" "$(git show-ref)"
	fi
}

refused() { # MESSAGE
	attempt early ''
	expect "the number of messages \"$1\"" 1 "$(grep -c "$1" "$dir/out")"
}

versions_at() { # COMMIT
	git grep -hE '^(const Version =|version:|appVersion:) ' "$1" -- deploy internal |
		awk '{ print $NF }' | paste -sd ' '
}

version=0.1.0
refused 'choose a higher version'
version=0.2.0
touch uncommitted
refused 'commit or remove'
rm uncommitted

logs=$dir/cache/cairn/release/bin/ci
says() { expect "the number of lines \"$1\"" 1 "$(grep -cE "$1" "$dir/out")"; }

# A release runs no nightly step, and refuses while the last result of one is a failure.
attempt short 'short long'
says '^chart +not run$'
if FAIL=chart .ci/run chart >"$dir/out"; then expect "the status" 1 0; fi
refused 'then run: .ci/run chart$'
FAIL=none .ci/run chart >"$dir/out"
rm "$dir"/cache/cairn/results/long/*.passed
attempt long 'short long'
says '^chart +passed with this program'
test -s "$logs/long.failed"
echo 'Another line.' >>CHANGELOG.md
git commit -qam third
attempt promises 'short long'
attempt records ''
MAKEFLAGS=--ignore-errors attempt promises ''
GNUMAKEFLAGS=--ignore-errors attempt promises ''
CI='' GOFLAGS=-run=none attempt none ''
expect "the released version" '0.2.0 v0.2.0 "0.2.0"' "$(versions_at v0.2.0)"
expect "the next version" '0.3.0-dev v0.3.0-dev "0.3.0-dev"' "$(versions_at HEAD)"
expect "the previous release" 'const Previous = "0.2.0"' "$(git grep -h '^const Previous' HEAD)"
expect "the tagged commit" "release: 0.2.0" "$(git log -1 --format=%s v0.2.0)"
expect "the parent of the branch" "$(git rev-parse 'v0.2.0^{}')" "$(git rev-parse HEAD^)"
expect "the number of working trees" 1 "$(git worktree list | wc -l)"
version=0.1.5
refused 'the last release is 0.2.0'
echo "ok  	tools/release.sh"
