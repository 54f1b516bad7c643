//go:build e2e

package usecases

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/test/process"
)

// TestElection: election with etcdctl, and with etcd's client.
func TestElection(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	c := g.Connect()
	candidates := func(name string) int {
		return len(get(t, c, name+"/", clientv3.WithPrefix()).Kvs)
	}

	var run []*command
	for i := range 3 {
		run = append(run, ctl(t, g, "elect", "search", fmt.Sprint("n", i+1)))
		soon(t, func() bool {
			return candidates("search") == i+1
		}, "%d are candidates; the last says %q", i+1, run[i].out)
	}
	soon(t, func() bool {
		return strings.HasSuffix(run[0].out.String(), "\nn1\n")
	}, "the first leads: %q", run[0].out)
	require.Regexp(t, `^search/[0-9a-f]+\nn1\n$`, run[0].out.String())
	listener := ctl(t, g, "elect", "--listen", "search")
	listener.says("\nn1\n")
	require.Empty(t, run[1].out.String()+run[2].out.String())
	run[0].stop(syscall.SIGINT)
	run[1].says("\nn2\n")
	listener.says("\nn2\n")
	require.Empty(t, run[2].out.String())

	// With the client, and sessions of 5 s.
	var e []*concurrency.Election
	var s []*concurrency.Session
	elected := make(chan int, 3)
	for i := range 3 {
		s = append(s, session(t, g.Connect(), 5))
		e = append(e, concurrency.NewElection(s[i], "go"))
		go func() {
			if e[i].Campaign(within(t, time.Minute), fmt.Sprint("n", i)) == nil {
				elected <- i
			}
		}()
		soon(t, func() bool { return candidates("go") == i+1 }, "%d are candidates", i+1)
	}
	leads := func(who int) {
		t.Helper()
		select {
		case got := <-elected:
			require.Equal(t, who, got)
		case <-time.After(patience):
			t.Fatalf("%d does not become the leader", who)
		}
	}
	leads(0)
	seen := concurrency.NewElection(session(t, g.Connect(), 5), "go").Observe(
		within(t, time.Minute))
	observe := func(want string) {
		t.Helper()
		for end := time.After(patience); ; {
			select {
			case r := <-seen:
				if len(r.Kvs) == 1 && string(r.Kvs[0].Value) == want {
					return
				}
			case <-end:
				t.Fatalf("%q is not observed", want)
			}
		}
	}
	observe("n0")
	require.NoError(t, e[0].Proclaim(within(t, patience), "n0 again"))
	observe("n0 again")
	require.Empty(t, elected)

	// Only the present leader can publish, and not a former one.
	publish := func(i int, v string) bool {
		r, err := c.Txn(within(t, patience)).If(
			clientv3.Compare(clientv3.CreateRevision(e[i].Key()), "=", e[i].Rev())).
			Then(clientv3.OpPut("search/index/current", v)).Commit()
		require.NoError(t, err)
		return r.Succeeded
	}
	require.True(t, publish(0, "1"))
	key, rev := e[0].Key(), e[0].Rev()
	require.NoError(t, e[0].Resign(within(t, patience)))
	leads(1)
	observe("n1")
	r, err := c.Txn(within(t, patience)).If(clientv3.Compare(clientv3.CreateRevision(key), "=",
		rev)).Then(clientv3.OpPut("search/index/current", "2'")).Commit()
	require.NoError(t, err)
	require.False(t, r.Succeeded)
	require.True(t, publish(1, "2"))
	s[1].Orphan() // as if the process had died
	leads(2)
	observe("n2")
	require.False(t, publish(1, "3'"))
	require.True(t, publish(2, "3"))
	require.Equal(t, "3", string(get(t, c, "search/index/current").Kvs[0].Value))
}

// term is the time in which a candidate believed to be the leader.
type term struct {
	who   int
	token uint64
	from  time.Time
	to    time.Time // time from which it could not be sure any more
}

// terms collects the terms and the published versions.
type terms struct {
	mu       sync.Mutex
	all      []term
	versions []int
}

func (x *terms) add(tm term) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.all = append(x.all, tm)
}

func (x *terms) published(v int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.versions = append(x.versions, v)
}

// version returns the number in a value such as "7 by n3".
func version(value string) int {
	n, _, _ := strings.Cut(value, " ")
	v, _ := strconv.Atoi(n)
	return v
}

// faults kills and restarts a random member for the given number of rounds. Each round lasts
// for two terms or more.
func (x *terms) faults(g *process.Group, rounds int) {
	ended := func() int64 {
		x.mu.Lock()
		defer x.mu.Unlock()
		return int64(len(x.all))
	}
	r := random(0)
	for range rounds {
		process.AwaitMore(g.T, "terms", ended, 1)
		m := g.Members[r.IntN(3)]
		m.Kill()
		process.AwaitMore(g.T, "terms", ended, 1)
		m.Start()
	}
}

// judge checks an election: tokens grow from term to term, terms do not overlap, a new leader
// follows in time, and the published versions have no gap.
func (x *terms) judge(t *testing.T, began, ended time.Time) {
	t.Helper()
	slices.SortFunc(x.all, func(a, b term) int { return a.from.Compare(b.from) })
	last := began
	for i, tm := range x.all {
		if i > 0 {
			prev := x.all[i-1]
			require.Greater(t, tm.token, prev.token, "terms %v and %v", prev, tm)
			require.False(t, tm.from.Before(prev.to), "%d leads from %v on, and %d until %v", tm.who, tm.from,
				prev.who, prev.to)
		}
		require.Less(t, tm.from.Sub(last), patience, "there is no leader since %v", last)
		last = tm.to
	}
	require.Less(t, ended.Sub(last), patience, "there is no leader at the end")
	slices.Sort(x.versions)
	for i, v := range x.versions {
		require.Equal(t, i+1, v, "versions: %v", x.versions)
	}
	t.Logf("%d terms, %d versions", len(x.all), len(x.versions))
	require.Greater(t, len(x.all), 3)
	require.Greater(t, len(x.versions), len(x.all))
}

func rounds() int {
	if *long {
		return 12
	}
	return 3
}

// TestElectionDuringFaultsV2: election with the v2 API while members fail. After some versions, a
// leader resigns or dies.
func TestElectionDuringFaultsV2(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	const ttl = 4
	x := &terms{}
	stop := make(chan struct{})
	over := func() bool {
		select {
		case <-stop:
			return true
		default:
			return false
		}
	}
	var done sync.WaitGroup
	began := time.Now()
	for i := range 5 {
		dice := random(1 + i)
		c, me := newV2(g, i), fmt.Sprint("n", i)
		done.Go(func() {
			for !over() {
				asked := time.Now()
				a, err := c.once("PUT", "/search/leader?prevExist=false",
					url.Values{"value": {me}, "ttl": {strconv.Itoa(ttl)}})
				switch {
				case err != nil:
					time.Sleep(100 * time.Millisecond)
					continue
				case a.Status != 201:
					_, _ = c.once("GET", fmt.Sprintf("/search/leader?wait=true&waitIndex=%d", a.Index+1), nil)
					continue
				}
				// The leader is sure of its term as long as its key cannot have expired. The value
				// contains the token. So the leader does not confuse its term with one that began
				// by an earlier attempt with an unknown result.
				tm := term{who: i, token: a.Node.Created, from: time.Now(),
					to: asked.Add(ttl * time.Second)}
				at := a.Node.Modified
				for n := range 8 {
					time.Sleep(time.Duration(200+dice.IntN(200)) * time.Millisecond)
					asked = time.Now()
					r, err := c.once("PUT", fmt.Sprintf("/search/leader?prevIndex=%d", at),
						url.Values{"refresh": {"true"}, "ttl": {strconv.Itoa(ttl)}})
					if err != nil {
						// The renewal may have been executed with another index. A leader that is
						// not sure any more gives up.
						break
					}
					if r.Status != 200 {
						break
					}
					at, tm.to = r.Node.Modified, asked.Add(ttl*time.Second)
					cur, err := c.once("GET", "/search/index/current?quorum=true", nil)
					if err != nil {
						continue
					}
					v := version(cur.Node.Value)
					next := fmt.Sprint(v+1, " by ", me)
					path := fmt.Sprintf("/search/index/current?prevIndex=%d", cur.Node.Modified)
					if cur.Code == 100 {
						path = "/search/index/current?prevExist=false"
					}
					if time.Now().After(tm.to) {
						break
					}
					p, err := c.once("PUT", path, url.Values{"value": {next}})
					if err != nil {
						// The version may have been published in spite of the error.
						p = c.do(over, "GET", "/search/index/current?quorum=true", nil)
						if p == nil || p.Node.Value != next {
							break
						}
					}
					if p.Status < 300 {
						x.published(v + 1)
					}
					if n == 5 && dice.IntN(2) == 0 {
						// The leader resigns. The next one may know before the response is here.
						tm.to = time.Now()
						_, _ = c.once("DELETE", fmt.Sprintf("/search/leader?prevIndex=%d", at), nil)
						break
					}
				}
				if now := time.Now(); tm.to.After(now) {
					tm.to = now // it has died or given up
				}
				x.add(tm)
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	x.faults(g, rounds())
	ended := time.Now()
	close(stop)
	done.Wait()
	x.judge(t, began, ended)
}

// TestElectionDuringFaultsV3: the same with etcd's client of v3.
func TestElectionDuringFaultsV3(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3)
	const ttl = 4
	x := &terms{}
	stop, cancel := context.WithCancel(context.Background())
	defer cancel()
	var done sync.WaitGroup
	began := time.Now()
	for i := range 5 {
		dice := random(1 + i)
		c := g.Connect()
		done.Go(func() {
			for stop.Err() == nil {
				s, err := concurrency.NewSession(c, concurrency.WithTTL(ttl),
					concurrency.WithContext(stop))
				if err != nil {
					time.Sleep(100 * time.Millisecond)
					continue
				}
				// No other keys may be below the name of an election: a candidate waits for all
				// keys there.
				e := concurrency.NewElection(s, "leader-of-search")
				campaign, leave := context.WithCancel(stop)
				go func() {
					select {
					case <-s.Done():
						leave() // a client without a session is not a candidate
					case <-campaign.Done():
					}
				}()
				if e.Campaign(campaign, fmt.Sprint("n", i)) == nil {
					lead(stop, c, e, s, i, x, dice)
				}
				leave()
				_ = s.Close()
			}
		})
	}
	x.faults(g, rounds())
	ended := time.Now()
	cancel()
	done.Wait()
	x.judge(t, began, ended)
}

// lead runs one term: it publishes some versions, each on the condition that its key exists, and
// then resigns or dies.
func lead(stop context.Context, c *clientv3.Client, e *concurrency.Election, s *concurrency.Session,
	who int, x *terms, dice *rand.Rand) {
	tm := term{who: who, token: uint64(e.Rev()), from: time.Now()}
	tm.to = tm.from
	defer func() { x.add(tm) }()
	mine := clientv3.Compare(clientv3.CreateRevision(e.Key()), "=", e.Rev())
	for n := range 8 {
		time.Sleep(time.Duration(200+dice.IntN(200)) * time.Millisecond)
		ctx, cancel := context.WithTimeout(stop, 3*time.Second)
		cur, err := c.Get(ctx, "search/index/current")
		if err == nil {
			v, rev := 0, int64(0)
			if len(cur.Kvs) > 0 {
				v, rev = version(string(cur.Kvs[0].Value)), cur.Kvs[0].ModRevision
			}
			next := fmt.Sprint(v+1, " by n", who)
			asked := time.Now()
			var r *clientv3.TxnResponse
			r, err = c.Txn(ctx).If(mine,
				clientv3.Compare(clientv3.ModRevision("search/index/current"), "=", rev)).
				Then(clientv3.OpPut("search/index/current", next)).Commit()
			switch {
			case err != nil:
				// The version may have been published in spite of the error.
				if now, err := c.Get(stop, "search/index/current"); err == nil && len(now.Kvs) > 0 &&
					string(now.Kvs[0].Value) == next {
					x.published(v + 1)
				}
			case !r.Succeeded:
				cancel()
				return // it is not the leader any more
			default:
				x.published(v + 1)
				tm.to = asked // it was the leader at least until then
			}
		}
		cancel()
		if n == 5 && dice.IntN(2) == 0 {
			if dice.IntN(2) == 0 {
				s.Orphan()
			} else {
				ctx, cancel := context.WithTimeout(stop, 3*time.Second)
				_ = e.Resign(ctx)
				cancel()
			}
			return
		}
	}
}
