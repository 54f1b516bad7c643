//go:build long

package virtual_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
	"github.com/cairn-kv/cairn/test/workload"
)

// aReconnect is the time that members may need after a cut. They notice a dead connection only at
// the end of its read timeout, which is 5 s as in etcd.
const aReconnect = 6 * time.Second

// mostVotes limits the terms of one election. Raft's timeouts are random, so each vote may be
// split, but chance does not split so many in a row.
const mostVotes = 10

// longTimeouts makes an election after a timeout take longer than any bound of these tests.
var longTimeouts = withOptions(func(c *config.Config) { c.ElectionTimeout = 20 * time.Second })

// impatient is the load of most faults. Its calls give up soon, so some have no known outcome.
var impatient = workload.Config{Timeout: 2 * time.Second}

// resumed returns the time until a write through each of some members succeeds.
func (s *story) resumed(through ...*virtual.Member) time.Duration {
	s.t.Helper()
	began := time.Now()
	s.together(len(through), func(i int) {
		k := s.at(through[i])
		defer func() { _ = k.Close() }()
		s.await("a write through "+through[i].Name, func() bool {
			_, err := k.Put(s.within(250*time.Millisecond), "probe", "")
			return err == nil
		})
	})
	return time.Since(began)
}

// keepReading reads through one member. Unlike a worker, it never waits for a write.
func (s *story) keepReading(l *workload.Load, m *virtual.Member) {
	k := workload.Etcd(s.at(m))
	s.meanwhile(func(ctx context.Context) {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			one, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
			l.Do(one, k, workload.Op{Kind: workload.Get, Key: l.Prefix + "none", Via: m.Name})
			cancel()
		}
	})
}

// A leader that loses its followers gives up, and they elect another one.
func TestALeaderIsCutOff(t *testing.T) {
	for name, drops := range map[string]func(sends, receives bool) bool{
		"both ways":      func(sends, receives bool) bool { return sends || receives },
		"it is mute":     func(sends, _ bool) bool { return sends },
		"it is deaf":     func(_, receives bool) bool { return receives },
		"all are parted": func(_, _ bool) bool { return true },
	} {
		t.Run(name, func(t *testing.T) {
			tell(t, virtual.Features{}, func(t *testing.T, s *story) {
				l := s.load(impatient, s.Members...)
				for _, m := range s.Members {
					s.keepReading(l, m)
				}
				for range 2 {
					leader, from := s.Leader(), l.Now()
					term := s.status(leader).RaftTerm
					s.Cut(func(a, b *virtual.Member) bool {
						return drops(a == leader, b == leader)
					})
					gaveUp := s.await("it gives up", func() bool { return !leader.Leads() })
					require.Less(t, gaveUp, 1500*time.Millisecond)
					if name == "all are parted" {
						time.Sleep(3 * time.Second)
						require.Empty(t, l.Writes(from), "a minority has acknowledged a write")
					} else {
						// Raft's timeouts are random. Each vote takes up to 2 s, and may be split.
						outage := gaveUp + s.resumed(s.others(leader)...)
						votes := s.status(s.others(leader)[0]).RaftTerm - term
						require.LessOrEqual(t, votes, uint64(mostVotes))
						require.Less(t, outage.Seconds(), 0.5+2*float64(votes))
					}
					s.Repair()
					require.Less(t, s.resumed(s.Members...), aReconnect)
					l.GoesOn(10)
				}
				s.finish(l)
			})
		})
	}
}

// A follower that loses the leader, or lags, causes no election, and does not delay the others.
func TestAFollowerIsCutOff(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		l := s.load(impatient, s.Members...)
		leader, lost, third := s.Leader(), s.Followers()[0], s.Followers()[1]
		term := s.status(leader).RaftTerm
		for _, cut := range []func(){lost.Isolate, lost.Unplug,
			func() { s.Cut(func(a, b *virtual.Member) bool { return a != third && b != third }) },
			func() { lost.SlowLog(30 * time.Millisecond) },
		} {
			from := l.Now()
			cut()
			time.Sleep(4 * time.Second)
			s.Repair()
			require.Less(t, s.resumed(lost), aReconnect)
			l.GoesOn(10)
			require.Less(t, l.Gap(from, leader.Name, third.Name), 500*time.Millisecond)
			require.Equal(t, term, s.status(leader).RaftTerm)
		}
		s.finish(l)
	})
}

// While the network keeps changing, clients may have to wait, but nothing else may go wrong.
func TestPartitionsFlap(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		l, dice := s.load(impatient, s.Members...), rand.New(rand.NewPCG(1, 0))
		for range 40 {
			drops := map[[2]*virtual.Member]bool{}
			for range 1 + dice.IntN(6) {
				drops[[2]*virtual.Member{s.nth(dice.Int()), s.nth(dice.Int())}] = true
			}
			s.Cut(func(a, b *virtual.Member) bool { return drops[[2]*virtual.Member{a, b}] })
			time.Sleep(time.Duration(150+dice.IntN(900)) * time.Millisecond)
			s.Repair()
			time.Sleep(time.Duration(50+dice.IntN(150)) * time.Millisecond)
		}
		require.Less(t, s.resumed(s.Members...), aReconnect)
		s.finish(l)
	})
}

// The members measure the delays of the leader, and do not wait for the election timeout.
func TestASilentLeaderIsReplacedEarly(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		time.Sleep(6 * time.Second)
		leader := s.Leader()
		leader.Unplug()
		require.Less(t, s.resumed(s.others(leader)...), 700*time.Millisecond)
		for _, m := range s.others(leader) {
			require.Equal(t, 1, strings.Count(s.log(m).String(), "the leader is silent"))
		}
	})
}

func TestALostLeaderIsReplacedWithOtherTimings(t *testing.T) {
	quick := withOptions(func(c *config.Config) { c.ElectionTimeout = 500 * time.Millisecond })
	distant := virtual.Features{Distance: 40 * time.Millisecond}
	for name, row := range map[string]struct {
		features virtual.Features
		lose     func(*virtual.Member)
		vote     time.Duration // the longest wait for one vote: two election timeouts
	}{
		"a short timeout": {quick, (*virtual.Member).Unplug, time.Second},
		"a slow network":  {distant, (*virtual.Member).Crash, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			tell(t, row.features, func(t *testing.T, s *story) {
				l, leader := s.load(impatient, s.Members...), s.Leader()
				others, term := s.others(leader), s.status(leader).RaftTerm
				row.lose(leader)
				outage := s.resumed(others...)
				votes := s.status(others[0]).RaftTerm - term
				require.LessOrEqual(t, votes, uint64(mostVotes))
				require.Less(t, outage, 500*time.Millisecond+time.Duration(votes)*row.vote)

				for _, m := range others {
					l.GoesOn(5, m.Name)
				}
				leader.Crash()
				s.Repair()
				s.start(leader)
				s.finish(l)
			})
		})
	}
}

// The others notice the closed connections of a leader that crashes, and replace it at once.
// cairn's client repeats its writes, and each takes effect once.
func TestWritesOutliveCrashesOfLeaders(t *testing.T) {
	f := longTimeouts
	f.Distance = 5 * time.Millisecond
	tell(t, f, func(t *testing.T, s *story) {
		time.Sleep(10 * time.Second) // the members agree to remember request IDs
		l := startLoad(t, workload.Config{Think: 20 * time.Millisecond})
		l.AddWatcher(workload.Cairn(s.Cairn(s.URLs()...)))
		for i := range 6 {
			k := s.Cairn(s.nth(i).URL(), s.nth(i+1).URL(), s.nth(i+2).URL())
			l.Add("cairn", workload.Cairn(k))
			own := workload.Etcd(s.at(s.nth(i)))
			for range 4 { // some begin a write during the election
				l.Add("etcd", own)
			}
		}
		for range 8 {
			l.GoesOn(15, "cairn", "etcd")
			leader := s.Leader()
			leader.Crash()
			require.Less(t, s.resumed(s.others(leader)...), 600*time.Millisecond)
			s.start(leader)
		}
		s.finish(l)
		for _, o := range l.Failed() { // members do not remember the value that a delete returned
			if o.Via == "cairn" {
				require.Equal(t, workload.Delete, o.Kind, o)
				require.ErrorContains(t, o.Err, "this write has taken effect")
			}
		}
	})
}

// A transaction has changed nothing, and its response is lost. The client sends it as a new one.
func TestARepeatOfAFailedSwapGetsItsAnswer(t *testing.T) {
	tell(t, virtual.Features{Distance: 20 * time.Millisecond}, func(t *testing.T, s *story) {
		time.Sleep(10 * time.Second) // the members agree to remember request IDs
		l, k := workload.NewHistory(), workload.Cairn(s.Cairn(s.URLs()...))
		l.Do(s.ctx, k, workload.Op{Kind: workload.Put, Key: "k", Value: "a"})
		s.meanwhile(func(context.Context) {
			time.Sleep(10 * time.Millisecond)
			s.CutClients()
			time.Sleep(time.Second)
			s.Repair()
		})
		o := l.Do(s.ctx, k, workload.Op{Kind: workload.Swap, Key: "k", Expect: "x", Value: "b"})
		require.NoError(t, o.Err)
		require.Greater(t, o.Ret-o.Call, time.Second)
		require.Equal(t, "a", o.Seen)
	})
}

// A rolling restart fails no call, and refuses no watch that requires a leader.
func TestARollingRestartFailsNoCall(t *testing.T) {
	f := longTimeouts
	f.Distance = 5 * time.Millisecond
	tell(t, f, func(t *testing.T, s *story) {
		l := s.load(workload.Config{Think: 10 * time.Millisecond})
		for range 5 {
			l.Add("", workload.Etcd(s.at(s.Members...)))
		}
		stop := s.meanwhile(func(ctx context.Context) {
			for time.Sleep(time.Millisecond); ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
				one, cancel := context.WithCancel(clientv3.WithRequireLeader(s.ctx))
				r := <-s.k.Watch(one, "any", clientv3.WithCreatedNotify())
				cancel()
				require.NoError(t, r.Err())
			}
		})
		for i := range 6 {
			m := s.Leader()
			if i%3 == 2 {
				m = s.Followers()[0]
			}
			require.NoError(t, m.Stop())
			l.GoesOn(20)
			s.start(m)
			time.Sleep(time.Second)
		}
		stop()
		require.Less(t, l.Gap(0), time.Second)
		s.finish(l)
		require.Empty(t, l.Failed())
	})
}

// The connections between members lose data and break, while clients write on every member. The
// clients never repeat a write. No write fails, and each takes effect once.
func TestWritesSurviveBrokenConnections(t *testing.T) {
	tell(t, virtual.Features{Distance: 5 * time.Millisecond}, func(t *testing.T, s *story) {
		l := s.load(workload.Config{Think: time.Millisecond}, slices.Repeat(s.Members, 2)...)
		for range 5 {
			l.GoesOn(20, "m1", "m2", "m3")
			s.BreakLinks()
		}
		s.finish(l)
		require.Empty(t, l.Failed())
	})
}

// Both clients go on through a series of events. Their watches get each change once and in order.
func TestBothClientsUnderFaults(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		l := startLoad(t, workload.Config{Think: 50 * time.Millisecond})
		etcd, err := s.NewEtcd(clientv3.Config{Endpoints: s.URLs(), Username: "root",
			Password: "pw"})
		require.NoError(t, err)
		asRoot := func() *client.Client {
			k, err := s.NewCairn(client.Config{Endpoints: s.URLs(), Username: "root",
				Password: "pw"})
			require.NoError(t, err)
			return k
		}
		k := workload.Cairn(asRoot())
		l.Add("etcd", workload.Etcd(etcd))
		l.Add("cairn", k)
		l.AddWatcher(k)
		// A watch of etcd's client ends with its token.
		beforePasswords := l.Watch(s.ctx, workload.Etcd(etcd), l.Prefix, 2)
		goOn := func() { t.Helper(); l.GoesOn(10, "etcd", "cairn") }
		goOn()
		s.ok(s.at(s.Leader()).MoveLeader(s.ctx, s.id(s.Followers()[0])))
		goOn()
		leader := s.Leader()
		leader.Crash()
		goOn()
		s.start(leader)
		for _, m := range s.Members {
			m.Unplug()
			time.Sleep(500 * time.Millisecond)
		}
		s.Repair()
		known := l.Writes(0)[len(l.Writes(0))-1].Rev
		goOn()
		s.CutClients()
		s.ok(asRoot().Compact(s.ctx, known))
		s.Repair()
		goOn()
		require.NoError(t, beforePasswords.Check(s.ctx))

		admin := asRoot()
		s.ok(admin.UserAdd(s.ctx, "root", "pw"))
		s.ok(admin.UserGrantRole(s.ctx, "root", "root"))
		s.ok(admin.AuthEnable(s.ctx))
		goOn()
		s.CutClients()
		s.ok(asRoot().UserChangePassword(s.ctx, "root", "pw")) // ends all tokens
		s.Repair()
		goOn()
		l.Finish(k, workload.Etcd(etcd))
	})
}

// A member stops without closing its connections. The client uses the others, keeps its lock, and
// comes back when the member goes on.
func TestTheClientLeavesAFrozenMember(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		k := s.Cairn(s.URLs()...)
		held, err := lock.Lock{Client: k, Name: "job", TTL: 45 * time.Second}.Acquire(s.ctx)
		require.NoError(t, err)
		for _, frozen := range []*virtual.Member{s.Followers()[0], s.Leader()} {
			frozen.Unplug()
			s.await("the client leaves the member", func() bool {
				s.ok(k.Get(s.within(30*time.Second), "a"))
				return !k.Health()[slices.Index(s.Members, frozen)].InUse
			})
			soon := s.within(time.Second)
			for range 50 {
				s.ok(k.Get(soon, "a"))
			}
			s.ok(held.Guarded().Put(s.ctx, "job/state", "mine"))
			s.Repair()
			s.await("the client comes back", func() bool {
				return k.Health()[slices.Index(s.Members, frozen)].InUse
			})
		}
		require.NoError(t, errors.Join(held.Context().Err(), held.Release()))
	})
}

// A follower gets a snapshot after a crash, and after a cut. The snapshot has the leases and the
// history, so a watcher on that member gets every change. Then the member starts from it.
func TestAFollowerCatchesUpBySnapshot(t *testing.T) {
	f := withOptions(func(c *config.Config) { c.SnapshotCatchupEntries = 50 })
	tell(t, f, func(t *testing.T, s *story) {
		behind, lease := s.Followers()[0], s.leased("leased", 600)
		own, l := s.at(behind), startLoad(t, workload.Config{Think: time.Millisecond})
		l.AddWatcher(workload.Etcd(own))
		for round, leave := range []func(){behind.Crash, behind.Unplug} {
			leave()
			time.Sleep(6 * time.Second) // the leader gives the connections up
			k := workload.Etcd(s.at(s.Leader()))
			for range 16 {
				l.Add("", k)
			}
			l.GoesOn(1500)
			l.Stop()
			if s.Repair(); round == 0 {
				s.start(behind)
			}
			s.await("a snapshot", func() bool {
				return strings.Count(s.log(behind).String(), "installed a snapshot") == round+1
			})
			l.Finish(workload.Etcd(own))
			ttl, err := own.TimeToLive(s.ctx, lease, clientv3.WithAttachedKeys())
			require.NoError(t, err)
			require.Len(t, ttl.Keys, 1)
		}
		require.NoError(t, behind.Stop())
		s.start(behind)
		s.put("later", "")
		behind.Crash()
		s.start(behind)
		s.agree()
	})
}

// Serializable reads go on while a member is down, and also at the last member. Others do not.
func TestSerializableReadsNeedNoQuorum(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		read := func(k *clientv3.Client, opts ...clientv3.OpOption) string {
			return string(s.get(k, "code", opts...).Kvs[0].Value)
		}
		for i := range 9 {
			s.ok(s.at(s.nth(i)).Put(s.ctx, "code", fmt.Sprint(i)))
			require.Equal(t, fmt.Sprint(i), read(s.at(s.nth(i/3))))
		}
		time.Sleep(200 * time.Millisecond)
		for _, m := range s.Members[1:] {
			m.Crash()
			for range 10 {
				time.Sleep(time.Second)
				require.Equal(t, "8", read(s.k, clientv3.WithSerializable()))
			}
		}
		_, err := s.k.Get(s.within(8*time.Second), "code")
		require.Error(t, err)
	})
}

func TestASnapshotCostsNoWriteAndNoElection(t *testing.T) {
	f := withOptions(func(c *config.Config) { c.SnapshotCatchupEntries = 50 })
	tell(t, f, func(t *testing.T, s *story) {
		leader, behind := s.Leader(), s.Followers()[0]
		term := s.status(leader).RaftTerm
		l := startLoad(t, workload.Config{OnlyNew: true})
		for round := range 2 {
			behind.Crash()
			time.Sleep(6 * time.Second) // the leader gives the connections up

			for range 4 {
				l.Add("", workload.Etcd(s.at(leader)))
			}
			l.GoesOn(1500)
			s.start(behind)
			s.await("a snapshot", func() bool {
				return strings.Count(s.log(behind).String(), "installed a snapshot") > round
			})

			s.finish(l)
			require.Empty(t, l.Failed())
			require.Equal(t, term, s.status(leader).RaftTerm)
		}
	})
}
