# Every target runs on a fresh machine with only Go, but for "clients", which installs what it needs,
# "lint", which needs Node, "usecases", which needs curl and jq, and "network", which needs root on Linux.
GO ?= go
# As in the packages. With cgo, the database allocates outside of the heap of Go.
export CGO_ENABLED ?= 0
FUZZTIME ?= 10s
FUZZMINUTES ?= 30
ROUNDS ?= 200
.PHONY: build check ci lint test race cluster fuzz fuzz-long sim network robustness kubernetes bench golden \
	golden-long generate picture clients usecases dist console
# The commit and its date, for "cairn --version": the go command does not know them in a git worktree.
BUILDINFO = github.com/cairn-kv/cairn/internal/base/buildinfo
STAMP = -X $(BUILDINFO).stampedCommit=$$(git describe --always --abbrev=12 --dirty --exclude='*' 2>/dev/null) \
	-X $(BUILDINFO).stampedDate=$$(git show -s --format=%cs 2>/dev/null)
build:
	$(GO) build -ldflags "$(STAMP)" -o bin/cairn ./cmd/cairn
	ln -sf cairn bin/etcdctl
	ln -sf cairn bin/etcdutl
# The packages of a release, in dist/. PLATFORMS=linux/amd64 builds for one system only.
dist:
	$(GO) run ./deploy/dist $(if $(PLATFORMS),-platforms $(PLATFORMS))
# Checks, packages, fixtures and the tag of a release: make release VERSION=1.2.0
.PHONY: release
release:
	tools/release.sh
# Before each commit: format, vet, staticcheck, the unit tests, and the rules for the source.
# Many tests wait for timers, so four packages run at once.
check: lint
	$(GO) test -p 4 ./...
	$(GO) test -tags long ./test/rules
# The tests that start processes. They have the build tag e2e.
.PHONY: e2e
e2e:
	GO=$(GO) test/e2e/run.sh
# Everything that has to pass before a change lands, as root on Debian.
ci:
	.ci/run
# Go, TypeScript and shell. It needs Node, and installs its other tools. "tools/lint.sh PART" runs one part.
lint:
	tools/lint.sh
# What the releases offer is still there, and their data open: see docs/stability.md.
.PHONY: promises fixtures records
promises:
	$(GO) -C tools test ./apicheck
	cd tools && $(GO) run ./apicheck -dir .. ../test/release/testdata/*/api.zip
	$(GO) test -tags e2e -timeout 30m ./test/release
# Add the stored data of a commit, or the records of what it offers, to test/release/testdata.
fixtures:
	$(GO) test -tags e2e -count 1 -timeout 30m ./test/release -run TestAddFixtures -commit "$${COMMIT:?}"
records:
	$(GO) test -tags e2e -count 1 -timeout 30m ./test/release -run TestAddRecords -commit "$${COMMIT:?}"
test:
	$(GO) test ./...
# Every package is raced, but for these:
#   internal/state/   starts no goroutine; the packages above it race its readers
#   test/sim      runs all members on one goroutine; only its live runs are raced
NOT_RACED = -e /internal/state/ -e '/test/sim$$'
race:
	CGO_ENABLED=1 $(GO) test -race -tags long -timeout 20m $$($(GO) list . ./client/... ./internal/... | grep -v $(NOT_RACED))
	CGO_ENABLED=1 $(GO) test -race ./test/sim -run TestLiveCluster -sim.live 20
# Three members on this machine, until Ctrl-C.
cluster: build
	bin/cairn dev
fuzz:
	EACH=$(FUZZTIME) test/fuzz/run.sh
fuzz-long:
	test/fuzz/run.sh $(FUZZMINUTES)
# The heavy tests that start no process. They have the build tag long.
.PHONY: long
long:
	GO=$(GO) test/long.sh
	$(GO) test -tags long ./test/virtual
# The simulator on all processors: planted defects, harsh plans, live runs, and SEEDS seeds from SEED on.
sim:
	GO=$(GO) test/sim/run.sh $(if $(SEEDS),-sim.seeds $(SEEDS)) $(if $(SEED),-sim.seed $(SEED))
network:
	test/e2e/network/run.sh
# etcd's robustness suite: real clusters, failures, and etcd's own validators. A round takes about 10 s.
robustness:
	cd compat/robustness && $(GO) test . -v -run TestRounds -rounds $(ROUNDS) -timeout 0
# The tests of Kubernetes' storage layer and watch cache, and a move of a cluster below running API servers to cairn and back.
kubernetes:
	compat/kubernetes/run.sh
golden:
	cd compat && $(GO) test ./v3api ./v2api -count 1 -v
# A million random requests to each pair of servers: cairn and etcd 3.7 (v3), cairn and etcd 3.4 (v2).
golden-long:
	cd compat && $(GO) test ./v3api ./v2api -count 1 -v -p 1 -parallel 5 -timeout 0 -run '^TestRandomRequests$$' -runs 40 -ops 25000
# All rows with their targets. bench/README.md has the command that refreshes docs/performance.md.
bench:
	cd bench && $(GO) run .
# The reference page and the sample file of the configuration, and the reference of metrics.
generate:
	$(GO) generate ./internal/config/flags
	$(GO) test ./internal/server -run TestMetricsReference -rewrite-metrics
# The web console: console/dist from console/src. It needs Node 20; nothing else does.
console:
	cd console && npm ci --ignore-scripts --no-audit --no-fund && npm run build && npm test
# A leader is killed while clients write: the picture of the quick start.
picture: build
	$(GO) run ./docs/images/failover -svg docs/images/failover.svg
# The documentation as a web site, in docs/site/public.
.PHONY: docs
docs:
	cd docs/site && $(GO) run .
clients:
	test/e2e/clients/run.sh
usecases:
	test/e2e/usecases/run.sh
