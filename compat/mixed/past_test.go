package mixed

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
)

var lives = flag.Uint64("lives", 6, "the number of seeds of TestAnEtcdWithAPastMoves")

// Each life has all events, in a random order. Six seeds in a row have each pair of a first and a
// last version.
func TestAnEtcdWithAPastMoves(t *testing.T) {
	process.NeedMatrix(t)
	for n := *seed; n < *seed+*lives; n++ {
		first, last := versions[n%2], versions[1+n%3]
		t.Run(fmt.Sprintf("seed=%d,%s-%s", n, first, last), func(t *testing.T) {
			t.Parallel()
			l := &etcdLife{chance: rand.New(rand.NewPCG(n, 0)), version: first}
			founder := etcdOf(t, first)
			l.mix = begin(t, nil, l.flags, founder, founder, founder)
			l.awaitClusterVersion()
			l.liveUntil(last)
			require.Regexp(t, proven, l.checkMove())
			etcd := l.members[0].Program
			l.moveToCairn()
			l.logIn()
			l.moveBack(etcd)
			l.logIn()
		})
	}
}

// The tool of 3.4 leaves the members of the backup in the database, beside the new ones.
func TestTheMembersFromBeforeARestoreStayAway(t *testing.T) {
	for _, last := range []string{"3.5", "3.6"} {
		t.Run(last, func(t *testing.T) {
			t.Parallel()
			l := &etcdLife{chance: rand.New(rand.NewPCG(1, 0)), version: "3.4"}
			founder := etcdOf(t, l.version)
			l.mix = begin(t, nil, l.flags, founder, founder, founder)
			l.work()
			l.restore()
			for l.version < last {
				l.upgrade()
			}
			l.hasOnlyItsMembers()
			l.moveToCairn()
		})
	}
}

func (l *etcdLife) hasOnlyItsMembers() {
	for _, conn := range l.conns {
		list, err := pb.NewClusterClient(conn).MemberList(l.ctx(), &pb.MemberListRequest{})
		check(l.t, err)
		require.Len(l.t, list.Members, len(l.members))
	}
}

func (l *etcdLife) liveUntil(version string) {
	events := slices.Sorted(maps.Keys(eventsOfALife))
	for _, i := range l.chance.Perm(len(events)) {
		l.work()
		if l.version < version && l.chance.IntN(4) == 0 {
			l.upgrade()
		}
		l.t.Log(events[i])
		eventsOfALife[events[i]](l)
	}
	for l.work(); l.version < version; l.work() {
		l.upgrade()
	}
}

func (l *etcdLife) moveToCairn() {
	l.t.Log("move to cairn")
	l.beginCompaction() // the first etcd does not finish it
	clients := startLoad(l.t, "there", addresses(l.members))
	for _, i := range l.chance.Perm(len(l.members)) {
		clients.GoesOn(10)
		l.takeOver(i)
		l.hasNoAlarm()
		l.hasOnlyItsMembers()
	}
	clients.finish(l.mix)
	l.work()
	for _, m := range l.members {
		log, err := os.ReadFile(m.LogFile())
		check(l.t, err)
		require.NotContains(l.t, string(log), "members hold different data")
	}
}

func (l *etcdLife) moveBack(etcd process.Program) {
	clients := startLoad(l.t, "back", addresses(l.members))
	if l.chance.IntN(2) == 0 {
		l.t.Log("go back without a stop")
		for i := range 3 {
			l.replaceFirst(etcd, fmt.Sprint("back", i), clients)
			l.agree()
		}
		clients.finish(l.mix)
	} else {
		l.t.Log("go back with an export")
		clients.finish(l.mix)
		l.goBack(etcd, l.version)
		clients.compare(l.conns[0], clients.Writes(0))
	}
	l.work()
	l.hasNoAlarm()
}
