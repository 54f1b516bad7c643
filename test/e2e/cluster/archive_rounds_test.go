//go:build e2e && unix

package cluster

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/cairn-kv/cairn/test/fakes3"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	archiveRounds = flag.Int("archive.rounds", 3, "rounds of TestArchiveRounds")
	archiveSeed   = flag.Uint64("archive.seed", 1, "seed of TestArchiveRounds")
	s3Port        = flag.Int("s3.port", 0, "port of an S3 server on 127.0.0.1, for the fake one")
)

// ledger is the model of a cluster with one writer. Its write n makes the revision n+2.
type ledger struct {
	mu     sync.Mutex
	writes []ledgerWrite // the acknowledged ones
	paused atomic.Bool
}

type ledgerWrite struct {
	put     string
	deleted string
	sent    time.Time
}

func (l *ledger) revision() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int64(len(l.writes)) + 1
}

// write repeats each write until it gets an answer. A counter lets it take effect only once.
func (l *ledger) write(ctx context.Context, c *clientv3.Client, random *rand.Rand) {
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	for n := 0; ; n++ {
		for l.paused.Load() && ctx.Err() == nil {
			<-pace.C
		}
		key := random.IntN(200)
		w := ledgerWrite{fmt.Sprint(key), fmt.Sprint((key + 1 + random.IntN(199)) % 200),
			time.Now()}
		for range pace.C {
			// real time: an attempt that times out is repeated
			attempt, cancel := context.WithTimeout(ctx, time.Second)
			_, err := c.Txn(attempt).If(clientv3.Compare(clientv3.Version("count"), "=", n)).Then(
				clientv3.OpPut("count", ""), clientv3.OpPut(w.put, fmt.Sprint(n)),
				clientv3.OpDelete(w.deleted)).Commit()
			if n%100 == 99 {
				_, _ = c.Compact(attempt, int64(n))
			}
			if cancel(); ctx.Err() != nil {
				return
			}
			if err == nil {
				break
			}
		}
		l.mu.Lock()
		l.writes = append(l.writes, w)
		l.mu.Unlock()
	}
}

// at returns the keys at a revision, and when the writer first sent that revision.
func (l *ledger) at(revision int64) (keys map[string]string, sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys = map[string]string{}
	for n, w := range l.writes[:revision-1] {
		keys["count"], keys[w.put] = fmt.Sprint("@", n+2), fmt.Sprint(n, "@", n+2)
		delete(keys, w.deleted)
		sent = w.sent
	}
	return keys, sent
}

// untimed is the refusal of a time at which all members were down.
var untimed = regexp.MustCompile(`has no times .* Use --at with (rev:\d+)`)

// check restores a member, compares its keys with the model, and returns its revision.
func (l *ledger) check(a *archived, m *process.Member, at string) int64 {
	t := a.t
	out, err := a.try(append([]string{"restore", "--at", at, "--bump-revision", "0"},
		identity(m)...)...)
	if before := untimed.FindStringSubmatch(out); err != nil && before != nil {
		return l.check(a, m, before[1])
	}
	require.NoError(t, err, out)
	m.Start()
	c := m.Connect()
	r, err := c.Get(testtime.Context(t), "", clientv3.WithPrefix())
	require.NoError(t, err)
	require.NoError(t, c.Close())
	m.Kill()
	require.NoError(t, os.RemoveAll(m.Dir))
	got := map[string]string{}
	for _, kv := range r.Kvs {
		got[string(kv.Key)] = fmt.Sprint(string(kv.Value), "@", kv.ModRevision)
	}
	want, _ := l.at(r.Header.Revision)
	require.Equal(t, want, got, "at %s", at)
	return r.Header.Revision
}

// Each round kills the leader, all members or the store under writes. Then it restores a random
// revision, and a random time of this round. Bases come often, so that a round does not replay all
// rounds before it. The store refuses to delete them until the end.
func TestArchiveRounds(t *testing.T) {
	var down, deletes atomic.Bool
	var refusals atomic.Int64
	fakes3.Start(t, *s3Port).Admit(func(r *http.Request) bool {
		if r.Method == http.MethodDelete {
			return deletes.Load()
		}
		return !down.Load() || refusals.Add(1) == 0
	})
	a, random := newArchive(t, fakes3.URL), rand.New(rand.NewPCG(*archiveSeed, 1))
	g := process.NewGroup(t, 3, a.memberFlags("--heartbeat-interval=30", "--election-timeout=300",
		"--archive-keep=20s")...)
	a.await(1, 1)
	var model ledger
	var writer sync.WaitGroup
	restored := process.NewMember(t, "restored")
	c := g.Members[0].Connect(func(c *clientv3.Config) {
		c.Endpoints = append(c.Endpoints, g.Members[1].URL(), g.Members[2].URL())
		const redial = 50 * time.Millisecond // gRPC would wait seconds after each kill
		c.DialOptions = append(c.DialOptions, grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: redial, Multiplier: 1, MaxDelay: redial},
			MinConnectTimeout: testtime.Patience}))
	})
	t.Cleanup(writer.Wait)
	writer.Go(func() { model.write(t.Context(), c, rand.New(rand.NewPCG(*archiveSeed, 2))) })
	writes := func() { process.AwaitMore(t, "writes", model.revision, 5+random.Int64N(30)) }
	kill := func(members ...*process.Member) {
		for _, m := range members {
			m.Kill()
		}
		if len(members) == 1 {
			writes()
		}
		for _, m := range members {
			m.Launch()
		}
		for _, m := range members {
			m.Await()
		}
	}
	for round := range *archiveRounds {
		began, shipped := time.Now(), a.await(model.revision(), 1)[0].To
		model.paused.Store(false)
		writes()
		if round%3 == 2 {
			down.Store(true)
			process.AwaitMore(t, "refusals", refusals.Load, 3)
			writes()
		}
		switch round % 9 {
		case 0, 3, 5, 6:
			kill(g.Leader())
		case 1, 4, 7, 8:
			kill(g.Members...)
		}
		down.Store(false)
		writes()
		all := a.await(model.revision(), 1)
		require.Len(t, all, 1, "a gap in round %d", round)
		end := all[0].To
		writes() // the model has all that the archive has had
		model.paused.Store(true)
		faults := time.Since(began)

		revision := 1 + random.Int64N(end.Revision)
		require.Equal(t, revision, model.check(a, restored, fmt.Sprint("rev:", revision)))
		at := shipped.Time.Add(time.Duration(random.Int64N(int64(end.Time.Sub(shipped.Time)))))
		revision = model.check(a, restored, at.Format(time.RFC3339Nano))
		_, sent := model.at(revision)
		require.True(t, sent.Before(at), "the state at %v has a write from %v", at, sent)
		require.GreaterOrEqual(t, revision, shipped.Revision)
		t.Logf("round %d has passed in %.1f s, of which the faults took %.1f s", round+1,
			time.Since(began).Seconds(), faults.Seconds())
	}
	t.Log(a.run("archive", "verify", "--all"))

	if bases := a.await(1, 1)[0].Bases; len(bases) > 2 {
		deletes.Store(true)
		testtime.Until(t, "retention", func() bool {
			return a.await(1, 1)[0].From().Time.After(bases[len(bases)-3].Moment.Time)
		})
		a.await(model.revision(), 1)
		for _, m := range g.Members {
			m.Kill()
		}
		require.Equal(t, model.revision(), model.check(a, restored, "latest"))
		t.Log(a.run("archive", "verify"))
	}
}
