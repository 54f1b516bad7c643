//go:build long

package virtual_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/test/virtual"
)

// Twenty clients get a lock in the order of their requests, one at a time. One client stops
// waiting, and the session of another one ends.
func TestALockIsFair(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		results := s.newFeed()
		var sessions []*concurrency.Session
		var mutexes []*concurrency.Mutex
		var leave []func()
		for i := range 20 {
			sessions = append(sessions, s.session(s.at(s.nth(i)), 30))
			m := concurrency.NewMutex(sessions[i], "line")
			mutexes, leave = append(mutexes, m), append(leave, s.meanwhile(func(c context.Context) {
				results.add(fmt.Sprint(i, " ", m.Lock(c)))
			}))
			s.await("it is in line", func() bool { return s.count("line/") == i+1 })
		}
		results.told("0 <nil>")
		require.Equal(t, fmt.Sprintf("line/%x", sessions[0].Lease()), mutexes[0].Key())
		stranger := s.session(s.k, 30)
		require.ErrorIs(t, concurrency.NewMutex(stranger, "line").TryLock(s.ctx),
			concurrency.ErrLocked)
		require.NoError(t, stranger.Close())
		leave[5]()
		results.told("5 context canceled")
		s.ok(s.k.Revoke(s.ctx, sessions[8].Lease()))
		require.Equal(t, 18, s.count("line/"))
		for holder, next := 0, 1; next < 20; next++ {
			if next == 5 || next == 8 {
				continue
			}
			require.NoError(t, mutexes[holder].Unlock(s.ctx))
			want := []string{fmt.Sprint(next, " <nil>")}
			if holder = next; next == 9 {
				want = append(want, fmt.Sprint("8 ", concurrency.ErrSessionExpired))
			}
			require.ElementsMatch(t, want, results.news())
		}
	})
}

func TestALockOutlivesFailuresOfMembers(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		session := s.session(s.at(s.Members...), 60)
		a := concurrency.NewMutex(session, "res")
		b := concurrency.NewMutex(s.session(s.k, 60), "res")
		require.NoError(t, a.Lock(s.ctx))
		waiter := s.newFeed()
		s.meanwhile(func(ctx context.Context) { waiter.add(fmt.Sprint(b.Lock(ctx))) })
		s.await("B waits", func() bool { return s.count("res/") == 2 })
		for range 2 {
			leader := s.Leader()
			leader.Crash()
			time.Sleep(40 * time.Second)
			require.True(t, s.holds(s.k, a.IsOwner()))
			s.start(leader)
		}
		require.NoError(t, errors.Join(s.nth(1).Stop(), s.nth(2).Stop()))
		require.Error(t, concurrency.NewMutex(session, "other").Lock(s.within(4*time.Second)))
		s.start(s.nth(1), s.nth(2))
		for _, m := range s.Members {
			require.True(t, s.holds(s.at(m), a.IsOwner()))
		}
		waiter.told()
		s.resumed(s.Members...)
		require.NoError(t, a.Unlock(s.ctx))
		s.await("B has the lock", func() bool { return len(waiter.events) > 0 })
		waiter.told("<nil>")
	})
}

// The calls of a holder go to all members in turn. One of them applies the new key late.
func TestALaggingMemberEndsNoNewLock(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.Followers()[0].SlowLog(30 * time.Millisecond)
		k := s.Cairn(s.URLs()...)
		s.together(8, func(i int) {
			for n := range 20 {
				l := lock.Lock{Client: k, Name: fmt.Sprint("job", i, "-", n), TTL: time.Minute}
				require.NoError(t, l.Do(s.ctx, func(ctx context.Context, h *lock.Held) error {
					time.Sleep(50 * time.Millisecond)
					_, err := h.Guarded().Put(ctx, "work", "done")
					return err
				}))
			}
		})
	})
}

// Only the present leader of an election can publish, and an observer sees each leader.
func TestAnElectionHasOneLeader(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		elected, observed := s.newFeed(), s.newFeed()
		var sessions []*concurrency.Session
		var e []*concurrency.Election
		for i := range 3 {
			sessions = append(sessions, s.session(s.at(s.nth(i)), 5))
			own := concurrency.NewElection(sessions[i], "search")
			e = append(e, own)
			s.meanwhile(func(ctx context.Context) {
				elected.add(fmt.Sprint(i, " ", own.Campaign(ctx, fmt.Sprint("n", i))))
			})
			s.await("it is a candidate", func() bool { return s.count("search/") == i+1 })
		}
		observer := concurrency.NewElection(s.session(s.k, 5), "search")
		s.meanwhile(func(ctx context.Context) {
			for r := range observer.Observe(ctx) {
				observed.add(string(r.Kvs[0].Value))
			}
		})
		var terms []clientv3.Cmp
		leads := func(who int) {
			t.Helper()
			elected.told(fmt.Sprint(who, " <nil>"))
			observed.told(fmt.Sprint("n", who))
			terms = append(terms,
				clientv3.Compare(clientv3.CreateRevision(e[who].Key()), "=", e[who].Rev()))
			for i, term := range terms {
				require.Equal(t, i == who, s.holds(s.k, term, clientv3.OpPut("index", "new")))
			}
		}
		leads(0)
		require.NoError(t, e[0].Proclaim(s.ctx, "n0 again"))
		observed.told("n0 again")
		require.NoError(t, e[0].Resign(s.ctx))
		leads(1)
		sessions[1].Orphan() // as if the process had died
		time.Sleep(6 * time.Second)
		leads(2)
	})
}

// mutex is a lock of one of the APIs. Its calls repeat until they succeed.
type mutex interface {
	// lock returns the fencing token.
	lock() uint64
	unlock()
	// abandon ends the renewals, as if the client had died.
	abandon()
}

// takeTurns lets ten clients work with a lock, while members crash. Three clients die with the
// lock. No two may hold it at once, and the tokens must grow.
func (s *story) takeTurns(newMutex func(i int) mutex) {
	var inside, turns atomic.Int64
	var highest atomic.Uint64
	done := s.meanwhile(func(context.Context) {
		s.together(10, func(i int) {
			m := newMutex(i)
			defer m.abandon()
			for round := range 10 {
				token := m.lock()
				assert.EqualValues(s.t, 1, inside.Add(1), "two clients hold the lock")
				assert.Greater(s.t, token, highest.Swap(token))
				time.Sleep(20 * time.Millisecond)
				inside.Add(-1)
				if turns.Add(1); i%4 == 0 && round == i {
					return
				}
				m.unlock()
			}
		})
	})
	for i, victim := range []func() *virtual.Member{s.Leader, s.Leader,
		func() *virtual.Member { return s.Followers()[0] }} {
		s.await("turns", func() bool { return turns.Load() >= int64(20*i+10) })
		m := victim()
		m.Crash()
		s.await("turns", func() bool { return turns.Load() >= int64(20*i+20) })
		s.start(m)
	}
	s.await("all turns", func() bool { return turns.Load() == 7*10+1+5+9 })
	done()
}

type v3Mutex struct {
	s       *story
	session *concurrency.Session
	*concurrency.Mutex
}

func (m v3Mutex) lock() uint64 {
	m.s.await("the lock", func() bool { return m.Lock(m.s.ctx) == nil })
	return uint64(m.s.get(m.s.k, m.Key()).Kvs[0].CreateRevision)
}

func (m v3Mutex) unlock()  { m.s.await("unlock", func() bool { return m.Unlock(m.s.ctx) == nil }) }
func (m v3Mutex) abandon() { m.session.Orphan() }

func TestClientsOfV3TakeTurns(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		var all []mutex
		for range 10 {
			session := s.session(s.at(s.Members...), 5)
			all = append(all, v3Mutex{s, session, concurrency.NewMutex(session, "load")})
		}
		s.takeTurns(func(i int) mutex { return all[i] })
	})
}

// v2Mutex is a key in a directory of in-order keys. Each waiter watches the key before its own.
type v2Mutex struct {
	s     *story
	first int // the member that it asks first
	key   string
	renew func() // ends the renewals
}

func (m *v2Mutex) lock() uint64 {
	own := m.s.v2Anywhere(m.s.ctx, m.first, "POST /load?ttl=5").Node
	m.key = own.Key
	m.renew = m.s.meanwhile(func(ctx context.Context) {
		for time.Sleep(time.Second); ctx.Err() == nil; time.Sleep(time.Second) {
			m.s.v2Anywhere(ctx, m.first, "PUT "+own.Key+"?prevExist=true&refresh=true&ttl=5")
		}
	})
	for {
		line := m.s.v2Anywhere(m.s.ctx, m.first, "GET /load?sorted=true&quorum=true")
		i := slices.IndexFunc(line.Node.Nodes, func(n v2Node) bool { return n.Key == own.Key })
		require.GreaterOrEqual(m.s.t, i, 0, "a key has expired in spite of its renewals")
		if i == 0 {
			return own.CreatedIndex
		}
		m.s.v2Anywhere(m.s.ctx, m.first,
			fmt.Sprint("GET ", line.Node.Nodes[i-1].Key, "?wait=true&waitIndex=", line.Index+1))
	}
}

func (m *v2Mutex) unlock() {
	m.s.v2Anywhere(m.s.ctx, m.first, "DELETE "+m.key)
	m.abandon()
}

func (m *v2Mutex) abandon() { m.renew() }

func TestClientsOfV2TakeTurns(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.takeTurns(func(i int) mutex { return &v2Mutex{s: s, first: i} })
	})
}
