# shellcheck shell=bash
# The environment of all steps, and the commands that take more than one line.
# shellcheck disable=SC2154 # runner.sh sets $work

# shellcheck source=/dev/null
. test/e2e/packages.sh

export CI=true       # nothing is skipped in silence: see test/e2e/packages.sh
export CGO_ENABLED=0 # as in the packages. Only the race detector and the step cgo turn it on
# The linker is faster with fewer collections, and tests need no information for a debugger.
GOFLAGS="$(go env GOFLAGS) '-toolexec=env GOGC=400' -ldflags=-w"
GOFLAGS="$GOFLAGS -gcflags=all=-dwarf=false -vet=off" # the step lint runs vet
GOFLAGS="$GOFLAGS -timeout=30m" # on shared cores, a healthy package can exceed Go's 10 minutes
export CGO_CFLAGS=-O0 # nearly all C is a compressor of Pebble that cairn does not use
# Go's cache of results does not notice a change of the server outside the module of a test.
export GOFLAGS="$GOFLAGS -count=1"
# The gate tests the programs of this tree, with its own numbers of rounds.
unset CAIRN_BIN CAIRN_PROGRAM ETCD_PROGRAM CAIRN_MATRIX ROUNDS TESTS JOBS LINT_BASE

# Each of these functions prepares something, and then runs its arguments.

with_cairn() {
	once cairn make -s build
	export CAIRN_BIN=$PWD/bin/cairn CAIRN_PROGRAM=$PWD/bin/cairn
	"$@"
}

# Not every step gets ETCD_PROGRAM, because a member warns of each unknown ETCD_ variable.
with_etcd() {
	export ETCD_PROGRAM=$PWD/bin/compat/etcd
	once etcd go build -C compat -o "$ETCD_PROGRAM" ./cmd/etcd
	with_cairn "$@"
}

with_debian() { # 'PACKAGE...' COMMAND...
	# shellcheck disable=SC2086 # a list of words
	need $1
	"${@:2}"
}

# Steps with more than one command.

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

compat() { # the packages that have no step of their own
	local packages
	packages=$(go list -C compat ./... |
		grep -vE '/compat/(mixed|files|etcdctl|operator|connections|habits)$')
	# shellcheck disable=SC2086 # a list of words
	go test -C compat -timeout 30m $packages
}

yardsticks() { # the comparisons with the versions of etcd that most users have
	local version
	need iproute2
	CAIRN_MATRIX=1 go test -C compat ./v3api -run Against35And36 -runs 4
	for version in 35 36; do
		go build -C "compat/cmd/etcd$version" -o "$work/etcd$version" .
		ETCD_PROGRAM=$work/etcd$version go test -C compat ./habits
	done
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
