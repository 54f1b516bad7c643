package mixed

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/test/testtime"
)

// TestAMemberThatCannotNameItsWatchersProvesNothing: an etcd does not know the question keywatches.
func TestAMemberThatCannotNameItsWatchersProvesNothing(t *testing.T) {
	t.Parallel()
	x := start(t, cairnProgram, etcdProgram, cairnProgram)
	const leader, instance = "election/ff", "rpc/255"
	_, err := pb.NewLeaseClient(x.conns[0]).LeaseGrant(x.ctx(),
		&pb.LeaseGrantRequest{ID: 255, TTL: 3600})
	check(t, err)
	for _, key := range []string{leader, instance} {
		_, err = pb.NewKVClient(x.conns[0]).Put(x.ctx(),
			&pb.PutRequest{Key: []byte(key), Value: []byte("10.0.0.7:80"), Lease: 255})
		check(t, err)
	}

	x.watchKey(1, leader)
	x.watchKey(1, instance, pb.WatchCreateRequest_NOPUT)
	require.Equal(t, "locks: election? rpc? services: election? rpc?", x.groups(0))

	// What one member knows counts, whatever the others know.
	x.watchKey(0, leader)
	x.watchKey(0, instance, pb.WatchCreateRequest_NOPUT)
	testtime.Until(t, "an election and a service", func() bool {
		return x.groups(2) == "locks: election services: rpc"
	})
	const watchers = "m0 BEGAN_LATER; missing [m1]"
	testtime.UntilNoError(t, watchers, func() error {
		if got := x.watchers(0, leader); got != watchers {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
}

// watchKey leaves a watcher of a key at a member.
func (x *mix) watchKey(member int, key string, filters ...pb.WatchCreateRequest_FilterType) {
	stream, err := pb.NewWatchClient(x.conns[member]).Watch(x.t.Context())
	check(x.t, err)
	check(x.t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(key), Filters: filters}}}))
	_, err = stream.Recv()
	check(x.t, err)
}

// groups returns the names in both lists of a member. An ambiguous one has a question mark.
func (x *mix) groups(member int) string {
	names := func(page *inspectpb.GroupsPage, err error) (text string) {
		check(x.t, err)
		for _, g := range page.Groups {
			text += " " + string(g.Name)
			if g.Ambiguous {
				text += "?"
			}
		}
		return text
	}
	c, all := inspectpb.NewCoordinationClient(x.conns[member]), &inspectpb.GroupsRequest{}
	return "locks:" + names(c.Locks(x.ctx(), all)) + " services:" + names(c.Services(x.ctx(), all))
}

// watchers returns what a member says about the watchers of a key.
func (x *mix) watchers(member int, key string) (text string) {
	page, err := inspectpb.NewInspectClient(x.conns[member]).Watchers(x.ctx(),
		&inspectpb.WatchersRequest{Key: []byte(key)})
	check(x.t, err)
	for _, w := range page.Watchers {
		text += fmt.Sprintf("%s %v; ", w.Member, w.Delivery)
	}
	return fmt.Sprint(text, "missing ", page.Missing)
}
