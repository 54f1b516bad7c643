//go:build long

package virtual_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/virtual"
)

// chores are what happens to the members of a life. Each leaves a healthy cluster of three.
var chores = []func(*life){
	(*life).moveLeader,
	(*life).restartMember,
	(*life).replaceMember,
	(*life).failToJoin,
	(*life).isolateMember,
	(*life).stallCalls,
}

// oldest runs for the whole life, so all that a process gathers shows in it.
func (l *life) oldest() *virtual.Member { return l.Members[0] }

// restarted keeps its disk for the whole life.
func (l *life) restarted() *virtual.Member { return l.Members[1] }

// replaced is the third voter. With autopilot, it and the spare take turns.
func (l *life) replaced() *virtual.Member {
	i := slices.IndexFunc(l.Members[2:], (*virtual.Member).Serves)
	require.GreaterOrEqual(l.t, i, 0, "no third member serves")
	return l.Members[2+i]
}

// operate repeats a call until it succeeds: a leader refuses changes of members while its
// connections are young.
func (l *life) operate(call func(context.Context) error) {
	l.t.Helper()
	for began := time.Now(); ; time.Sleep(time.Second) {
		ctx, cancel := context.WithTimeout(l.t.Context(), 10*time.Second)
		err := call(ctx)
		cancel()
		if err == nil {
			return
		}
		require.Less(l.t, time.Since(began), time.Minute, "at the age of %v: %v", l.age(), err)
	}
}

func (l *life) idOf(m *virtual.Member) (id uint64) {
	l.operate(func(ctx context.Context) error {
		list, err := l.cairn.MemberList(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(list.Members, func(o *pb.Member) bool { return o.Name == m.Name })
		require.GreaterOrEqual(l.t, i, 0, "%s is no member", m.Name)
		id = list.Members[i].ID
		return nil
	})
	return id
}

func (l *life) moveLeader() {
	followers := l.Followers()
	to := l.idOf(followers[l.chance.IntN(len(followers))])
	l.operate(func(ctx context.Context) error {
		k, err := l.dialEtcd(ctx, l.Leader().URL())
		if err != nil {
			return err
		}
		defer func() { _ = k.Close() }()
		_, err = k.MoveLeader(ctx, to)
		return err
	})
}

func (l *life) stallCalls() {
	l.StallCalls()
	time.Sleep(10 * time.Second)
}

func (l *life) restartMember() {
	m := l.restarted()
	if l.chance.IntN(2) == 0 {
		require.NoError(l.t, m.Stop())
	} else {
		m.Crash()
	}
	time.Sleep(5 * time.Second)
	m.Start()
	require.NoError(l.t, m.Await())
}

func (l *life) isolateMember() {
	l.Leader().Isolate()
	time.Sleep(20 * time.Second)
	l.Repair()
}

// replaceMember gives the cluster a voter with a new ID, which needs a snapshot.
func (l *life) replaceMember() {
	m := l.replaced()
	id := l.idOf(m)
	m.Wipe()
	if l.Autopilot {
		time.Sleep(virtual.ReplaceAfter + 20*time.Second)
		m.Start() // as the next spare
		return
	}
	l.removeMember(id)
	l.operate(func(ctx context.Context) error {
		_, err := l.cairn.MemberAdd(ctx, []string{m.PeerURL()})
		return err
	})
	m.Start()
	require.NoError(l.t, m.Await())
}

func (l *life) removeMember(id uint64) {
	l.operate(func(ctx context.Context) error {
		_, err := l.cairn.MemberRemove(ctx, id)
		return err
	})
}

// failToJoin adds a learner at a new address, which never starts, and removes it.
func (l *life) failToJoin() {
	url := fmt.Sprint("http://127.0.9.9:", 1+int(l.age()/lifeStep)%60_000)
	var id uint64
	l.operate(func(ctx context.Context) error {
		added, err := l.cairn.MemberAddAsLearner(ctx, []string{url})
		if err == nil {
			id = added.Member.ID
		}
		return err
	})
	time.Sleep(5 * time.Second)
	l.removeMember(id)
}
