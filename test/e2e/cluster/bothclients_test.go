//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/wire"
)

// program writes new values to one key, and watches that key, with one of the client libraries.
type program struct {
	name  string
	put   func(ctx context.Context, value string) (revision int64, err error)
	watch func(ctx context.Context, from int64, see func(*mvccpb.KeyValue))

	written map[int64]string   // acknowledged values, by revision
	events  []*mvccpb.KeyValue // in the order in which they came
	watches int                // that the program had to begin
	wrote   atomic.Int64       // revision of the last acknowledged write
	saw     atomic.Int64       // revision of the last event
}

func programOfEtcd(t *testing.T, name string, urls []string, opts ...grpc.DialOption) *program {
	c, err := clientv3.New(clientv3.Config{Endpoints: urls, DialOptions: opts, Username: "root",
		Password: "secret", Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	p := &program{name: name}
	p.put = func(ctx context.Context, value string) (int64, error) {
		r, err := c.Put(ctx, "k", value)
		if err != nil {
			return 0, err
		}
		return r.Header.Revision, nil
	}
	p.watch = func(ctx context.Context, from int64, see func(*mvccpb.KeyValue)) {
		w := clientv3.NewWatcher(c) // a stream keeps its first token
		defer w.Close()
		for r := range w.Watch(ctx, "k", clientv3.WithRev(from)) {
			for _, e := range r.Events {
				see(e.Kv)
			}
		}
	}
	return p
}

func programOfCairn(t *testing.T, name string, urls []string, opts ...grpc.DialOption) *program {
	c := asRoot(t, urls, opts...)
	p := &program{name: name}
	p.put = func(ctx context.Context, value string) (int64, error) {
		r, err := c.Put(ctx, "k", value)
		if err != nil {
			return 0, err
		}
		return r.Header.Revision, nil
	}
	p.watch = func(ctx context.Context, from int64, see func(*mvccpb.KeyValue)) {
		for r := range c.Watch(ctx, "k", client.WithRev(from)) {
			for _, e := range r.Events {
				see(e.Kv)
			}
		}
	}
	return p
}

func asRoot(t *testing.T, urls []string, opts ...grpc.DialOption) *client.Client {
	c, err := client.New(client.Config{Endpoints: urls, DialOptions: opts, Username: "root",
		Password: "secret"})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (p *program) run(ctx context.Context, wg *sync.WaitGroup) {
	p.written = map[int64]string{}
	wg.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			value := fmt.Sprint(p.name, n)
			if revision, err := p.put(ctx, value); err == nil {
				p.written[revision] = value
				p.wrote.Store(revision)
			}
			time.Sleep(2 * time.Millisecond)
		}
	})
	wg.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			p.watches++
			p.watch(ctx, p.saw.Load()+1, func(kv *mvccpb.KeyValue) {
				p.events = append(p.events, kv)
				p.saw.Store(kv.ModRevision)
			})
		}
	})
}

// TestBothClientsUnderFaults runs the same program with etcd's client and with cairn's on one
// cluster. Each watch must get every change once and in order, and no write may take effect twice.
func TestBothClientsUnderFaults(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3, "--bcrypt-cost=4")
	g.Agree()
	var urls []string
	for _, m := range g.Members {
		urls = append(urls, m.URL())
	}
	var cable wire.Wire
	all := []*program{
		programOfEtcd(t, "etcd", urls, grpc.WithContextDialer(cable.Dial)),
		programOfCairn(t, "cairn", urls, grpc.WithContextDialer(cable.Dial)),
		programOfCairn(t, "call stream", urls), // a dialer would turn the stream off
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	for _, p := range all {
		p.run(ctx, &wg)
	}
	var known int64 // all programs have seen this revision
	goOn := func(after string) {
		for _, p := range all {
			known = max(known, p.wrote.Load()+200)
		}
		for _, p := range all {
			require.Eventually(t, func() bool { return min(p.wrote.Load(), p.saw.Load()) >= known },
				2*patience, 10*time.Millisecond, "%s does not go on after %s", p.name, after)
		}
	}
	must := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	goOn("the start")

	require.Eventually(t, func() bool { // a busy machine may cause an election in between
		to := g.Status(g.Followers()[0]).Header.MemberId
		_, err := g.Leader().Connect().MoveLeader(within(t, patience), to)
		return err == nil
	}, patience, 10*time.Millisecond)
	goOn("a move of the leader")

	leader := g.Leader()
	leader.Kill()
	goOn("kill -9 of the leader")
	leader.Start()

	for _, slow := range g.Members {
		slow.Signal(syscall.SIGSTOP)
		time.Sleep(500 * time.Millisecond)
		slow.Signal(syscall.SIGCONT)
	}
	goOn("slow members")

	admin := asRoot(t, urls)
	cable.Cut()
	must(admin.Compact(within(t, patience), known))
	cable.Mend()
	goOn("a partition with a compaction")

	must(admin.UserAdd(within(t, patience), "root", "secret"))
	must(admin.UserGrantRole(within(t, patience), "root", "root"))
	must(admin.AuthEnable(within(t, patience)))
	goOn("auth enable")
	cable.Cut()
	must(admin.UserChangePassword(within(t, patience), "root", "secret")) // ends all tokens
	cable.Mend()
	goOn("the end of the tokens")

	cancel()
	wg.Wait()
	for _, p := range all {
		seen := map[string]bool{}
		for i, kv := range p.events {
			require.EqualValues(t, i+2, kv.ModRevision, "%s has lost or doubled an event", p.name)
			require.False(t, seen[string(kv.Value)], "%s was written twice", kv.Value)
			seen[string(kv.Value)] = true
			for _, writer := range all {
				if value, ok := writer.written[kv.ModRevision]; ok {
					require.Equal(t, value, string(kv.Value))
				}
			}
		}
		t.Logf("%s: %d writes, %d events, %d watches", p.name, len(p.written), len(p.events), p.watches)
	}
	require.Equal(t, 2, all[1].watches+all[2].watches, "cairn's client continues its watch by itself")
}
