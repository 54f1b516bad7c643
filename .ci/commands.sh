# shellcheck shell=bash
# The environment of all steps, and the commands that take more than one line.
# shellcheck disable=SC2154 # runner.sh sets $work and $fresh

# shellcheck source=/dev/null
. test/e2e/packages.sh

export CI=true       # nothing is skipped in silence: see test/e2e/packages.sh
export CGO_ENABLED=0 # as in the packages. Only the race detector and the function cgo turn it on
# The user's own flags do not count: with -run, for instance, a step would pass without its tests.
# The linker is faster with fewer collections, and tests need no information for a debugger.
GOFLAGS="'-toolexec=env GOGC=400' -ldflags=-w"
GOFLAGS="$GOFLAGS -gcflags=all=-dwarf=false -vet=off" # the step lint runs vet
# Equal sources give an equal program at each commit and in each clone, which all share one cache.
GOFLAGS="$GOFLAGS -trimpath -buildvcs=false"
GOFLAGS="$GOFLAGS -timeout=60m" # it ends a test that hangs, and checks no speed
export CGO_CFLAGS=-O0 # nearly all C is a compressor of Pebble that cairn does not use
# Go's cache of results does not see what a child process reads. with_test_cache turns it on.
export GOFLAGS="$GOFLAGS -count=1"
# The steps test the programs of this tree, with their own tools and numbers of rounds.
unset CAIRN_BIN CAIRN_PROGRAM ETCD_PROGRAM CAIRN_MATRIX ROUNDS TESTS JOBS LINT_BASE MANUALS EXCEPT \
	SERVER DIST GO HELM KUBERNETES WEED CHROMIUM KEYS MAKEFLAGS GNUMAKEFLAGS MAKEFILES

# build_program prepares what all steps read, and prints the path of the program under test.
build_program() {
	command -v dpkg-query >/dev/null ||
		die 'the steps need Debian. On this system, run "make check": see docs/contributing/ci.md'
	{
		# The linter and the tests of upgrades need the released commits.
		if [ "$(git rev-parse --is-shallow-repository)" = true ]; then git fetch --unshallow; fi
		[ console/node_modules/.package-lock.json -nt console/package-lock.json ] ||
			npm ci --prefix console --ignore-scripts --no-audit --no-fund
		make -s build STAMP=-w # the stamp of the commit would change the program each time
	} >&2
	echo bin/cairn
}

# list_tools prints a line for each tool that a step can use, with its version.
list_tools() {
	go env GOVERSION GOOS GOARCH GOFLAGS GOEXPERIMENT
	node --version
	uname -r
	dpkg-query --show
	find "${XDG_CACHE_HOME:-$HOME/.cache}/cairn" -maxdepth 4 -path '*/conda-meta/*.json' \
		-printf '%P\n' 2>/dev/null || true # a step may delete a temporary folder there meanwhile
}

# Each of these functions prepares something, and then runs its arguments.

with_test_cache() {
	[ -n "$fresh" ] || GOFLAGS=${GOFLAGS/ -count=1/}
	"$@"
}

with_cairn() {
	export CAIRN_BIN=$PWD/bin/cairn CAIRN_PROGRAM=$PWD/bin/cairn
	"$@"
}

# Not every step gets ETCD_PROGRAM, because a member warns of each unknown ETCD_ variable.
with_etcd() {
	export ETCD_PROGRAM=$PWD/bin/compat/etcd
	once etcd go build -C compat -o "$ETCD_PROGRAM" ./cmd/etcd || return
	with_cairn "$@"
}

with_debian() { # 'PACKAGE...' COMMAND...
	# shellcheck disable=SC2086 # a list of words
	need $1
	"${@:2}"
}

with_sops() {
	local tools=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/sops
	[ -x "$tools/bin/sops" ] ||
		micromamba create -q -y -p "$tools" --override-channels -c conda-forge go-sops || return
	PATH=$tools/bin:$PATH "$@"
}

# The runner ends the loops with their step. If the runner is killed, they end by themselves.
with_busy_loops() {
	for _ in 1 2; do
		timeout --foreground 3h sh -c 'while :; do :; done' &
	done
	"$@"
}

# Steps with more than one command.

# named_tests MODULE PACKAGE TEST... fails if a test does not exist, which "go test -run" accepts.
named_tests() {
	local name pattern log=$work/named.$BASHPID
	pattern=$(printf '^%s$|' "${@:3}")
	go test -C "$1" -tags e2e -v "$2" -run "${pattern%|}" | tee "$log"
	for name in "${@:3}"; do
		grep -qF -- "--- PASS: $name" "$log" || die "$2 has not run $name: correct the name in .ci"
	done
}

smoke() { # one test of each kind that needs real processes
	local last
	last=$(grep -oE '"[0-9a-f]{8}"' test/release/release.go | tail -n 1 | tr -d '"')
	named_tests . ./test/e2e/single TestNoAcknowledgedWriteIsLost TestStopUnderLoad
	named_tests . ./test/e2e/cluster TestLeaderIsKilledUnderLoad TestRestoreOfThreeMembers
	named_tests . ./test/e2e/security TestPasswordAndCertificate TestSecretWithOwnCertificates
	named_tests . ./test/e2e/listeners TestTheTableHasEachRoute TestNoPortGivesDataWithoutAPermission
	named_tests . ./test/release "TestStoredDataOpens/$last" TestProgramsKeepWorking
	with_etcd named_tests compat ./v3api TestRandomRequests
	with_etcd named_tests compat ./mixed TestCairnJoinsEtcd
}

process_tests() { # all that need no faults of the kernel
	local status=0
	need rsync iproute2 nginx python3 openssh-client
	one_package_at_a_time
	with_sops test/e2e/run.sh || status=1
	with_etcd go test -C compat ./... || status=1
	return $status
}

runner() {
	.ci/runner_test.sh
	tools/release_test.sh
}

web() {
	go test -C docs/site ./... # checks all links of the site
	(cd console && npm test)
	# The build runs in a copy, because other steps compile console/dist into the server meanwhile.
	cp -a console "$work/console"
	(cd "$work/console" && node build.mjs)
	if ! diff -rq console/dist "$work/console/dist"; then
		echo "console/dist is outdated: run \"make console\", and commit the result" >&2
		return 1
	fi
}

linters() { # they find planted faults, and vet and staticcheck themselves agree
	tools/lint_test.sh
	tools/lint.sh standalone
}

cgo() { # the build of "go install" on a machine with a C compiler
	export CGO_ENABLED=1 CAIRN_BIN=$work/cairn-cgo
	go vet ./internal/base/malloc
	go test ./internal/storage/engine/...
	go build -o "$CAIRN_BIN" ./cmd/cairn
	CGO_ENABLED=0 go test -tags e2e ./test/e2e/single -run 'NoAcknowledgedWrite|Memory'
}

compat() { # the packages that no other line of .ci/run names
	local packages
	packages=$(go list -C compat ./... |
		grep -vE '/compat/(mixed|files|etcdctl|operator|connections)$')
	# shellcheck disable=SC2086 # a list of words
	go test -C compat $packages
}

yardsticks() { # the comparisons with the versions of etcd that most users have
	local version
	need iproute2
	CAIRN_MATRIX=1 go test -C compat ./v3api -run Against35And36 -runs 4
	for version in 35 36; do
		go build -C "compat/cmd/etcd$version" -o "$work/etcd$version" .
		ETCD_PROGRAM=$work/etcd$version go test -C compat ./habits ./states
	done
}

procedures() { # restarts and replacements under the clients and proxies of other projects
	need iproute2 nginx haproxy python3-grpcio
	go build -C compat/frameworks -o "$work/gozero" ./cmd/gozero
	GOZERO_PROGRAM=$work/gozero go test -C compat -v ./states -run Procedures -long
	compat/frameworks/callers/run.sh
}

sick() {
	go build -C compat -o "$work/etcdctl" go.etcd.io/etcd/etcdctl/v3
	ETCDCTL_PROGRAM=$work/etcdctl test/e2e/sick/run.sh
}

on_disks() { # ARGUMENT... of "go test" in bench
	need iproute2 e2fsprogs xfsprogs
	with_etcd go test -C bench -tags e2e -timeout 30m "$@"
}

disk_rows() { # each row of bench/disks works
	# shellcheck source=/dev/null
	. test/controlplane/install.sh
	on_disks ./disks -run EveryRow
}

# seeded COMMAND... puts the seed of a round in the place of @.
seeded() { "${@//@/$SEED}"; }
