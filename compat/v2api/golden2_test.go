package v2api

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	seed  = flag.Uint64("seed", 1, "first seed")
	runs  = flag.Int("runs", 1, "how many seeds")
	ops   = flag.Int("ops", 2500, "requests per seed")
	every = flag.Int("users", 4000, "requests between two phases with users, which take etcd seconds each")
	keep  = flag.Bool("keep", false, "keep the data and logs of servers of failed tests")
)

var etcdProgram, cairnProgram process.Program

func TestMain(m *testing.M) {
	flag.Parse()
	var err error
	cairnProgram, err = process.BuildCairn()
	if err == nil {
		etcdProgram, _, err = process.V2Etcd()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}

// start starts both servers.
func start(t *testing.T, args ...string) pair {
	t.Helper()
	base := "/dev/shm" // the test does not need a disk
	if fi, err := os.Stat(base); err != nil || !fi.IsDir() {
		base = ""
	}
	dir, err := os.MkdirTemp(base, "golden2-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if !t.Failed() || !*keep {
			os.RemoveAll(dir)
		}
	})
	one := func(p process.Program) *side {
		s, err := startSide(p, filepath.Join(dir, string(p.Kind)), args...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := s.stop(); err != nil {
				t.Error(err)
			}
		})
		return s
	}
	return pair{etcd: one(etcdProgram), cairn: one(cairnProgram)}
}

// begin waits until a new member has written its own entries (K-08).
func (r *run) begin() error {
	if err := r.awaitIndex(3); err != nil {
		return err
	}
	a, err := r.ask(&request{method: "GET", target: "/v2/members"})
	if err != nil {
		return err
	}
	id := regexp.MustCompile(`"id":"([0-9a-f]+)"`).FindStringSubmatch(a.body)
	if id == nil {
		return fmt.Errorf("no member in %s", a.body)
	}
	r.gen.member = id[1]
	return r.count.begin()
}

func (r *run) compareAll() error {
	defer r.watches.closeAll()
	r.everyUsers = *every
	err := r.begin()
	for r.index < *ops && err == nil {
		err = r.step()
	}
	if err != nil {
		return err
	}
	return r.finish()
}

func TestALongFirstRequestReachesBothServers(t *testing.T) {
	q := &request{method: "PUT", target: "/v2/keys/k?value=" + strings.Repeat("v", 5000)}
	servers := start(t)
	etcd, cairn, err := servers.do(q)
	if err != nil || etcd.status != 201 || cairn.status != 201 {
		t.Fatal(etcd, cairn, err)
	}
}

func TestRandomRequests(t *testing.T) {
	for i := range *runs {
		n := *seed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", n), func(t *testing.T) {
			t.Parallel()
			var r *run
			var err error
			testtime.UntilNoError(t, "a run whose requests have a defined order", func() error {
				r = newRun(n, start(t))
				err = r.compareAll()
				if errors.Is(err, errRaced) && len(r.wrong) == 0 {
					t.Log("new servers get the same requests:", err)
					return err
				}
				return nil
			})
			t.Logf("seed %d: %d requests, %d watches, %d events of watches", n, r.index, r.watches.begun, r.watches.compared)
			for _, k := range slices.Sorted(maps.Keys(r.done)) {
				t.Logf("  %-40s %d", k, r.done[k])
			}
			for _, k := range slices.Sorted(maps.Keys(r.seen)) {
				t.Logf("  known difference: %s: %d (%s)", k, r.seen[k], reasons[k])
			}
			for _, w := range r.wrong {
				t.Error(w)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}
