package measure

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/compat/process"
)

var (
	etcdProgram, v2Program, cairnProgram process.Program
	etcdutl                              string
)

func TestMain(m *testing.M) {
	MakeNoiseIfAsked()
	ServeGRPCIfAsked()
	var err error
	etcdProgram, cairnProgram, err = process.Build()
	if err == nil {
		v2Program, _, err = process.V2Etcd()
	}
	if err == nil {
		etcdutl, err = process.Tool("etcdutl")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}

// TestEveryRow measures a little of everything. The measurements themselves check the responses:
// the number of keys, and that each watcher gets each event once.
func TestEveryRow(t *testing.T) {
	plan := Tiny()
	plan.Etcdutl = etcdutl
	r := &Run{Etcd: etcdProgram, EtcdV2: v2Program, Cairn: cairnProgram, Dir: t.TempDir(),
		Plan: plan, Log: t.Logf, Want: func(string) bool {
			return true
		}}
	rep, err := r.Do(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	withoutEtcd := map[string]bool{}
	for _, sc := range scenes(&plan) {
		for _, row := range sc.rows {
			withoutEtcd[row.work] = sc.standalone
		}
	}
	var works []string
	for _, row := range rep.Rows {
		works = append(works, row.Work)
		etcds := 1
		if withoutEtcd[row.Work] {
			etcds = 0
		}
		if strings.HasPrefix(row.Work, "rivals: ") {
			if etcds = 0; len(row.Rivals) != 2 {
				t.Errorf("%s: the rivals are %v", row.Work, row.Rivals)
			}
		}
		if len(row.Etcd) != etcds || len(row.Cairn) != 1 {
			t.Errorf("%s: %d samples of etcd, %d of cairn", row.Work, len(row.Etcd), len(row.Cairn))
			continue
		}
		for _, target := range row.Targets {
			for _, s := range slices.Concat(row.Etcd, row.Cairn) {
				if _, ok := s[target.Metric]; !ok {
					t.Errorf("%s: no %s", row.Work, target.Metric)
				}
			}
		}
	}
	if all := r.Works(); !slices.Equal(works, all) {
		t.Errorf("measured:\n%q\nof:\n%q", works, all)
	}
	left, err := os.ReadDir(r.Dir)
	if err != nil || len(left) > 0 {
		t.Errorf("files are left: %v %v", left, err)
	}
}

func TestStride(t *testing.T) {
	for _, n := range []int{1, 2, 10, 500, 2000} {
		seen := make([]bool, n)
		for i, k := 0, stride(n); i < n; i++ {
			seen[i*k%n] = true
		}
		if slices.Contains(seen, false) {
			t.Errorf("%d: not every number", n)
		}
	}
}
