#!/usr/bin/env bash
# Usage: make release VERSION=0.4.0 [PLATFORMS=linux/amd64]
#
# Makes a release: see docs/contributing/release.md. It works in a working tree of its
# own, so the branch and the tags change only when all steps have passed. It pushes nothing.
# Another attempt with the same files repeats only the checks that have not passed.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
	echo "release: $*" >&2
	exit 1
}
step() { printf '\n=== release: %s\n' "$*"; }

version=${VERSION:-}
version=${version#v}
# Nothing outside may narrow a check. Go would take an empty GOFLAGS from the user's file.
unset VERSION MAKEFLAGS GNUMAKEFLAGS MAKEFILES MANUALS GO CAIRN_BIN CAIRN_PROGRAM
export GOFLAGS=-buildvcs=false CI=true
list=test/release/release.go
number='(0|[1-9][0-9]*)'
[[ $version =~ ^$number\.$number\.$number$ ]] ||
	fail "give a version of three numbers, as in: make release VERSION=1.2.0"
next=${BASH_REMATCH[1]}.$((BASH_REMATCH[2] + 1)).0-dev
last=$(sed -nE 's/^\t\{"([0-9.]+)", "[0-9a-f]{8}"\},$/\1/p' $list | tail -n 1)
printf '%s\n' "${last:?}" "$version" | sort -CVu ||
	fail "the last release is $last: choose a higher version"
[ -z "$(git tag --list "v$version")" ] || fail "the tag v$version exists: choose another version"
[ -z "$(git status --porcelain)" ] || fail "commit or remove the changes that \"git status\" shows"
awk '/^## / { inside = $2 == "Unreleased"; next } inside && NF { n++ } END { exit !n }' \
	CHANGELOG.md || fail "describe the release under \"## Unreleased\" in CHANGELOG.md"
[ ! -e dist ] || [ -f dist/SHA256SUMS ] || fail "dist has other files than packages: move it away"

# The tree stays after a failure, because it has the logs. Its path is the same for each attempt,
# because the caches of the linter and of Go's tests depend on it.
root=$PWD
work=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/release
mkdir -p "${work%/*}"
exec 8>"$work.lock"
flock --nonblock 8 || fail "another release runs on this machine: wait for its end"
rm -rf "$work"
git worktree add --quiet --force --detach "$work"
cd "$work"

# The new version changes the program, and then no result could name this one.
step "last results of the nightly steps on this machine"
.ci/run nightly-results 8>&- || fail "release again when no nightly step has a failure"

set_version() {
	sed -i "s/^const Version = .*/const Version = \"$1\"/" internal/base/buildinfo/buildinfo.go
	sed -i "s/^version: .*/version: $1/; s/^appVersion: .*/appVersion: v$1/" \
		deploy/helm/cairn/Chart.yaml
}

set_version "$version"
sed -i "s/^## Unreleased\$/## $version/" CHANGELOG.md
git commit --quiet --all --message "release: $version"
commit=$(git rev-parse HEAD)

step "checks"
.ci/run release 8>&- || fail "the logs are in $work/bin/ci. Repair the cause, and release again"

step "packages"
[ -z "$(git status --porcelain)" ] || fail "the checks have changed files: $(git status --short)"
make dist

step "fixtures and records"
sed -i "/^\t{\"$last\", /a\\\\t{\"$version\", \"${commit:0:8}\"}," $list
make fixtures records COMMIT="$commit"
set_version "$next"
sed -i "s/^const Previous = .*/const Previous = \"$version\"/" internal/base/buildinfo/buildinfo.go
sed -i "s/^## $version\$/## Unreleased\n\n&\n\nCommit ${commit:0:8}./" CHANGELOG.md
git add --all
git commit --quiet --message "release: add the fixtures of $version, and begin $next"
make promises

git -C "$root" merge --quiet --ff-only "$(git rev-parse HEAD)" ||
	fail "the branch has changed meanwhile: run the release again"
git tag --annotate --message "cairn $version" "v$version" "$commit"
rm -rf "$root/dist"
mv dist "$root/dist"
cd "$root"
git worktree remove --force "$work"
step "$version is ready"
echo "On a quiet machine with the internet, run: .ci/run bench vulnerabilities"
echo "Then publish the files in dist, and run: git push --follow-tags"
