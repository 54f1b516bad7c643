package v3api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// uncomparedSeries are those that may change by different amounts. All others are compared.
var uncomparedSeries = regexp.MustCompile(strings.Join([]string{
	// They describe the process, or only cairn has them.
	`^(go|process|promhttp|os|cairn)_`,
	// They depend on time.
	`seconds_(bucket|sum)`, `_slow_(apply|read)`, `_heartbeat_`, `_compaction_last`,
	// They depend on the storage, or on the division into messages.
	`^etcd_(debugging_)?disk_`, `_db_total_size`, `_pause_duration`, `^etcd_network_`,
	`msg_sent_total.*"Watch"`,
	// docs/spec/differences.md lists them.
	`_watch_send_loop_`, `^etcd_server_apply_duration`, `_open_read_transactions`,
	`_proposals_(applied|committed)_`, `_pending_events_`, `type="LeaseRevoke"`,
	`^etcd_debugging_store_`,
}, "|"))

// countedMember is a member, and its metrics before the load.
type countedMember struct {
	*clientv3.Client
	before map[string]float64
}

func (m *countedMember) scrape(t require.TestingT) map[string]float64 {
	r, err := http.Get("http://" + m.Endpoints()[0] + "/metrics")
	require.NoError(t, err)
	page, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	require.NoError(t, r.Body.Close())
	series := map[string]float64{}
	for line := range strings.Lines(string(page)) {
		i := strings.LastIndexByte(line, ' ')
		if line[0] != '#' && !uncomparedSeries.MatchString(line) {
			series[line[:i]], err = strconv.ParseFloat(strings.TrimSpace(line[i:]), 64)
			require.NoError(t, err)
		}
	}
	return series
}

// changes returns the series that have changed since the start of the load.
func (m *countedMember) changes(t require.TestingT) map[string]float64 {
	series := m.scrape(t)
	for name, value := range m.before {
		series[name] -= value
	}
	maps.DeleteFunc(series, func(_ string, change float64) bool { return change == 0 })
	return series
}

// startCounted returns three members, the leader first.
func startCounted(t *testing.T, p process.Program) (members []*countedMember) {
	ctx := testtime.Context(t)
	// An election would change the counts.
	servers, err := process.NewCluster(p, tempDir(t), 3, "--election-timeout", "5000")
	require.NoError(t, err)
	for _, s := range servers {
		require.NoError(t, s.Spawn())
		t.Cleanup(s.Server.Kill)
	}
	for _, s := range servers {
		require.NoError(t, s.WaitReady(ctx))
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Addr}, Logger: zap.NewNop()})
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		require.NoError(t, s.WaitStorageVersion(ctx))
		status, err := c.Status(ctx, s.Addr)
		require.NoError(t, err)
		members = append(members, &countedMember{Client: c})
		if status.Leader == status.Header.MemberId {
			slices.Reverse(members)
		}
	}
	for _, m := range members {
		m.before = m.scrape(t)
	}
	return members
}

// loadCounted gives each member another number of writers and watchers.
func loadCounted(ctx context.Context, t *testing.T, members []*countedMember) {
	var writers, watchers sync.WaitGroup
	watch := func(m *countedMember, options ...clientv3.OpOption) {
		responses := m.Watch(t.Context(), "", append(options, clientv3.WithPrefix())...)
		watchers.Go(func() {
			for r := range responses {
				if n := len(r.Events); n > 0 && string(r.Events[n-1].Kv.Key) == "end" {
					return
				}
			}
			t.Error("a watch has ended")
		})
	}
	for i, m := range members {
		watch(m, clientv3.WithFilterDelete())
		for range i {
			watch(m)
		}
	}
	for i, m := range members {
		for j := range 2 + i {
			c := &countedClient{Client: m.Client, prefix: fmt.Sprintf("%d/%d/", i, j),
				rnd: rand.New(rand.NewPCG(*seeds, uint64(10*i+j)))}
			writers.Go(func() {
				for range 4 {
					assert.NoError(t, c.round(ctx))
				}
			})
		}
	}
	writers.Wait()

	follower := members[1]
	short, err := follower.Grant(ctx, 1)
	require.NoError(t, err)
	put, err := follower.Put(ctx, "expires", "v", clientv3.WithLease(short.ID))
	require.NoError(t, err)
	expiry := <-follower.Watch(t.Context(), "expires", clientv3.WithRev(put.Header.Revision+1))
	require.Len(t, expiry.Events, 1)

	watch(follower, clientv3.WithRev(1))
	put, err = follower.Put(ctx, "end", "")
	require.NoError(t, err)
	watchers.Wait()
	_, err = follower.Compact(ctx, put.Header.Revision, clientv3.WithCompactPhysical())
	require.NoError(t, err)
}

func TestCountersOfEachMember(t *testing.T) {
	t.Parallel()
	var clusters [][]*countedMember
	for _, p := range both() {
		members := startCounted(t, p)
		loadCounted(testtime.Context(t), t, members)
		clusters = append(clusters, members)
	}
	// A follower may still apply the last entries.
	testtime.UntilNoError(t, "equal counters", func() error {
		var wrong []error
		for i, role := range []string{"leader", "first follower", "second follower"} {
			etcd, cairn := clusters[0][i].changes(t), clusters[1][i].changes(t)
			if puts := etcd["etcd_mvcc_put_total"]; puts <= 100 {
				return fmt.Errorf("%s: etcd has counted only %v puts", role, puts)
			}
			either := maps.Clone(etcd)
			maps.Copy(either, cairn)
			for _, name := range slices.Sorted(maps.Keys(either)) {
				if etcd[name] != cairn[name] {
					wrong = append(wrong, fmt.Errorf("%s: %s: etcd %v, cairn %v", role, name,
						etcd[name], cairn[name]))
				}
			}
		}
		return errors.Join(wrong...)
	})
}
