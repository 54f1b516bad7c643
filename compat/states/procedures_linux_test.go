package states

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	compat "github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var long = flag.Bool("long", false,
	"run all procedures, also with TLS and a password, and with the programs of other projects")

// procedure is what an operator does, in the usual way for each server.
type procedure struct {
	name  string
	long  bool
	grows bool // the clients know a fourth address from the beginning
	play  func(*site)
}

// TestProcedures lets applications work while an operator changes the cluster. With cairn, none of
// them may get a wrong answer, or lose a call while a quorum runs. The log has etcd's counts, too.
func TestProcedures(t *testing.T) {
	var running errgroup.Group
	running.SetLimit(2) // the procedures mostly wait
	for _, p := range []procedure{
		{name: "replace", play: replaceMember},
		{name: "grow", play: addMember, grows: true},
		{name: "restart", play: restartEach, long: true},
		{name: "restart everything", play: restartEverything, long: true},
	} {
		for name, secure := range map[string]bool{"plain": false, "secure": true} {
			if (p.long || secure) && !*long {
				continue
			}
			running.Go(func() error {
				t.Run(p.name+"/"+name, func(t *testing.T) { judge(t, p, secure) })
				return nil
			})
		}
	}
	require.NoError(t, running.Wait())
}

func judge(t *testing.T, p procedure, secure bool) {
	counts := map[string]string{}
	for _, server := range []struct{ name, program string }{{"etcd", etcd}, {"cairn", cairn}} {
		t.Run(server.name, func(t *testing.T) {
			s := newSite(t, server.program, secure)
			known := s.Members
			if p.grows {
				known = append(known, s.fourth)
			}
			stop := s.startApplications(known)
			p.play(s)
			stop()

			for _, a := range s.apps {
				counts[a.name] += fmt.Sprintf("  %5s: %3d lost, %3d wrong in %4d", server.name,
					len(a.lost), len(a.wrong), a.rounds.Load())
				if server.program == cairn {
					assert.Zero(t, len(a.wrong), "%s: %.500v", a.name, a.wrong)
					assert.Zero(t, len(a.lost), "%s: %.500v", a.name, a.lost)
				}
			}
		})
	}

	var table strings.Builder
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&table, "\n%-24s%s", name, counts[name])
	}
	t.Logf("rounds:%s", table.String())
}

// stop ends a member with SIGTERM, and changes the data that it will find at the others.
func (s *site) stop(m *process.Member) {
	s.enter("stop of " + m.Name)
	m.End()
	s.publishRelease()
	s.advance()
}

// linger lets the applications work while a member runs, and cannot serve.
func (s *site) linger(m *process.Member, phase string) {
	s.enter(m.Name + " " + phase)
	testtime.UntilNoError(s.t, "the client port", func() error {
		m.Alive()
		conn, err := m.Place.Dial(s.ctx, m.Client)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	time.Sleep(settle) // real time: the state has to last at least so long
	s.advance()
}

// startCutOff starts a member that reaches no other one at first.
func (s *site) startCutOff(m *process.Member) {
	require.NoError(s.t, s.network.Part(m, s.Others(m)...))
	m.Launch()
}

func (s *site) healAndAwait(m *process.Member) {
	s.enter(m.Name + " returns")
	require.NoError(s.t, s.network.Heal())
	s.awaitTraffic(m)
}

func restartEach(s *site) {
	for i, m := range s.Members {
		s.stop(m)
		if i == 0 {
			s.startCutOff(m)
			s.linger(m, "has old data")
		} else {
			m.Launch()
		}
		s.healAndAwait(m)
	}
}

// restartEverything lets two members return first.
func restartEverything(s *site) {
	late := s.Members[0]
	s.stop(late)
	s.outages.Add(1)
	for _, m := range s.Others(late) {
		m.Kill()
	}
	for _, m := range s.Others(late) {
		m.Launch()
	}
	s.startCutOff(late)
	for _, m := range s.Others(late) {
		s.awaitRead(m)
	}
	s.endOutage()

	s.linger(late, "has old data")
	s.healAndAwait(late)
}

// fill makes the data so large that a slow link needs minutes for them.
func (s *site) fill() {
	value := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // a snapshot is compressed
	for i := range 12 {
		s.asAdmin("a large put", func(ctx context.Context) error {
			return errorOf(s.admin.Put(ctx, fmt.Sprint("large", i), string(value)))
		})
	}
}

func (s *site) memberIDs() map[string]uint64 {
	ids := map[string]uint64{}
	s.asAdmin("the members", func(ctx context.Context) error {
		list, err := s.admin.MemberList(ctx)
		if err != nil {
			return err
		}
		for _, m := range list.Members {
			ids[m.PeerURLs[0]] = m.ID
		}
		return nil
	})
	return ids
}

// announce runs "member add", which fails until the members have been connected for 5 s.
func (s *site) announce(m *process.Member) {
	s.asAdmin("member add", func(ctx context.Context) error {
		if s.memberIDs()[m.PeerURL()] != 0 {
			return nil
		}
		return errorOf(s.admin.MemberAdd(ctx, []string{m.PeerURL()}))
	})
	for _, other := range s.Others(m) {
		s.awaitRead(other) // each one must know the new member when it asks
	}
}

// join starts a member without data on a slow link, and waits until it serves.
func (s *site) join(m *process.Member, oldID uint64, flags ...string) {
	require.NoError(s.t, s.network.Limit(m, 50_000))
	m.Launch(append(flags, "--initial-cluster", s.Initial())...)
	s.enter(m.Name + " joins")
	testtime.Until(s.t, "the new member", func() bool {
		return cmp.Or(s.memberIDs()[m.PeerURL()], oldID) != oldID
	})
	s.linger(m, "has no data")

	require.NoError(s.t, s.network.Limit(m, 1<<30))
	s.healAndAwait(m)
}

const existing = "--initial-cluster-state=existing"

// replaceMember gives a member an empty disk. cairn's autopilot needs only the start.
func replaceMember(s *site) {
	s.fill()
	m := s.Members[0]
	oldID := s.memberIDs()[m.PeerURL()]
	s.stop(m)
	require.NoError(s.t, os.RemoveAll(m.Dir))
	if s.program == cairn {
		s.join(m, oldID)
		return
	}

	s.asAdmin("member remove", func(ctx context.Context) error {
		if s.memberIDs()[m.PeerURL()] == 0 {
			return nil
		}
		return errorOf(s.admin.MemberRemove(ctx, oldID))
	})
	s.announce(m)
	s.join(m, oldID, existing)
}

func addMember(s *site) {
	s.fill()
	s.publishRelease() // a member that reads the log gets this change last
	s.announce(s.fourth)
	s.Members = append(s.Members, s.fourth)
	s.join(s.fourth, 0, existing)
}

// cairn's gateway has only the handshake to tell a starting etcd from one that serves.
func TestTheGatewayLeavesOutAStartingEtcd(t *testing.T) {
	for name, secure := range map[string]bool{"plain": false, "secure": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, addr := newSite(t, etcd, secure), ports.Free(t)
			compat.RunProxy(t, addr, cairn, "gateway", "start", "--listen-addr", addr,
				"--endpoints", strings.Join(addressesOf(s.Members), ","))
			// answers returns the members that new clients get.
			answers := func() map[uint64]bool {
				ids := map[uint64]bool{}
				for range 2 * len(s.Members) {
					conn := dialRoundRobin(t, s.transport(), addr)
					var calls grpc.ClientConnInterface = conn
					if secure {
						calls = &loginConn{ClientConnInterface: conn}
					}
					// A starting etcd would hold the connection until gRPC gives it up.
					r, err := pb.NewKVClient(calls).Range(s.ctx, &pb.RangeRequest{Key: []byte("k")})
					require.NoError(t, err)
					ids[r.Header.MemberId] = true
					require.NoError(t, conn.Close())
				}
				return ids
			}

			m := s.Members[0]
			s.stop(m)
			s.startCutOff(m)
			s.linger(m, "starts")
			answers()

			s.healAndAwait(m)
			id := s.awaitRead(m)
			testtime.Until(t, "a client of the third member", func() bool { return answers()[id] })
		})
	}
}
