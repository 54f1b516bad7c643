package lifecycle

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestWhenAPasswordClosesTheCluster(t *testing.T) {
	for facts, want := range map[authFacts]bool{
		{}:                                 true,
		{onlyIfNew: true}:                  true,
		{used: true}:                       true,
		{used: true, onlyIfNew: true}:      false,
		{turnedOff: true}:                  false,
		{turnedOff: true, onlyIfNew: true}: false,
		{prepared: true, firstStart: true}: false,
		{edited: true}:                     false,
		{edited: true, firstStart: true}:   true,
		{enabled: true, used: true, onlyIfNew: true}: false,
	} {
		turnOn, whyOpen := decideAuth(facts)
		require.Equal(t, want, turnOn, "%+v", facts)
		require.Equal(t, !want && !facts.enabled, whyOpen != "", "%+v", facts)
	}
}

func TestAFinishedUpgradeMakesNoClusterNew(t *testing.T) {
	v := &machine.View{Cluster: &cluster.View{}}
	require.False(t, hasServed(v, 1), "before the first entries of a leader")
	v.History = &history.History{Kind: history.Upgraded}
	require.True(t, hasServed(v, 1))
}

// newCluster is the state of three first members, before any client.
type newCluster struct {
	*machine.Machine
	t  *testing.T
	id cluster.ID
}

func bootstrapped(t *testing.T) newCluster {
	members := []cluster.Member{{ID: 1, PeerURLs: []string{"http://a:1"}},
		{ID: 2, PeerURLs: []string{"http://b:1"}}, {ID: 3, PeerURLs: []string{"http://c:1"}}}
	entries, err := cluster.BootstrapEntries(members)
	require.NoError(t, err)
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	require.NoError(t, m.Replay(entries))
	return newCluster{m, t, cluster.ClusterID(members)}
}

func (c newCluster) apply(kind wire.Kind, request proto.Message) {
	command, err := wire.MessageCommand(1, kind, request)
	require.NoError(c.t, err)
	require.NoError(c.t, c.Replay([]*raftpb.Entry{{Index: new(c.Applied() + 1),
		Term: new(uint64(1)), Data: wire.AppendCommand(nil, command)}}))
}

func (c newCluster) addUser(name string) {
	c.apply(wire.KindAuthUserAdd, &pb.AuthUserAddRequest{Name: name})
}

// addRoot does what enableAuth does before its last step.
func (c newCluster) addRoot() {
	c.addUser(auth.Root)
	c.apply(wire.KindAuthRoleAdd, &pb.AuthRoleAddRequest{Name: auth.Root})
	c.apply(wire.KindAuthUserGrantRole,
		&pb.AuthUserGrantRoleRequest{User: auth.Root, Role: auth.Root})
}

func TestWhatTheStateSaysAboutItsUsers(t *testing.T) {
	addBoth := func(c newCluster) {
		c.addRoot()
		c.addUser("app")
	}
	for name, c := range map[string]struct {
		before func(newCluster)
		kind   history.Kind
		want   authFacts
	}{
		"nothing":   {func(newCluster) {}, history.Founded, authFacts{}},
		"only root": {newCluster.addRoot, history.Founded, authFacts{}},
		"a key": {func(c newCluster) { c.apply(wire.KindPut, &pb.PutRequest{Key: []byte("k")}) },
			history.Founded, authFacts{used: true}},
		"a lease": {func(c newCluster) {
			c.apply(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 5})
		}, history.Founded, authFacts{used: true}},
		"root without its role": {func(c newCluster) {
			for _, name := range []string{auth.Root, "a", "b", "c", "d"} {
				c.addUser(name)
			}
		}, history.Founded, authFacts{used: true}},
		"root and a user": {addBoth, history.Founded,
			authFacts{used: true, prepared: true, edited: true}},
		"restored users": {addBoth, history.Restored, authFacts{used: true, edited: true}},
	} {
		state := bootstrapped(t)
		c.before(state)
		v := *state.View()
		v.History = &history.History{Kind: c.kind}
		require.Equal(t, c.want, authFactsOf(&v, state.id, false, false), name)
	}
}

func TestAClusterWithOtherMembersThanItsFirstOnesHasServed(t *testing.T) {
	state := bootstrapped(t)
	v := *state.View()
	require.Equal(t, authFacts{}, authFactsOf(&v, state.id, false, false), "without a history")
	v.History = &history.History{Kind: history.Founded}
	require.True(t, authFactsOf(&v, state.id+1, false, false).used)

	for _, id := range []uint64{2, 3} {
		data, err := proto.Marshal(&raftpb.ConfChange{Type: raftpb.ConfChangeRemoveNode.Enum(),
			NodeId: new(id)})
		require.NoError(t, err)
		require.NoError(t, state.Replay([]*raftpb.Entry{{Type: raftpb.EntryConfChange.Enum(),
			Index: new(state.Applied() + 1), Term: new(uint64(1)), Data: data}}))
	}
	v.Cluster = state.View().Cluster
	require.False(t, hasServed(&v, state.id), "an operator can force a member to go on alone")
}

func TestTheFileWithThePasswordForRootMustHaveOne(t *testing.T) {
	cfg := &config.Config{RootPasswordFile: filepath.Join(t.TempDir(), "password")}
	m := &Member{Process: &Process{Config: cfg}}
	_, err := m.rootPassword()
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NoError(t, os.WriteFile(cfg.RootPasswordFile, []byte("\n"), 0o600))
	_, err = m.rootPassword()
	require.ErrorContains(t, err, "is empty")

	require.NoError(t, os.WriteFile(cfg.RootPasswordFile, []byte("of the file\n"), 0o600))
	for variable, want := range map[string]string{"": "of the file", "secret": "secret"} {
		cfg.RootPassword = variable
		got, err := m.rootPassword()
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
