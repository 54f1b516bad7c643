package peer

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

// Two followers send each other nothing while their streams are open. If a late failure marked the
// peer as inactive, the doctor would report a broken link until one of them restarts.
func TestAFailedPostCountsOnlyWithoutALaterContact(t *testing.T) {
	posts := map[string]func(from *testMember){
		"message": func(from *testMember) {
			from.t.peer(2).pipeline.push(beat(1, 2, 1))
		},
		"snapshot": func(from *testMember) {
			image := func(context.Context, io.Writer, snapshot.Form) error {
				time.Sleep(time.Second)
				return errTest
			}
			from.t.SendSnapshot(snapshotTo(2), image, 0)
		},
	}
	for name, post := range posts {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				hung := make(chan struct{})
				defer close(hung)
				a := newMemoryMember(t, 1, nil)
				b := newMemoryMember(t, 2, func(*raftpb.Message) { <-hung })
				failures := func() (n int) {
					a.look(func() bool { n = a.unreachable[2] + len(a.sent); return true })
					return n
				}
				a.t.SetPeers([]cluster.Member{a.self(), b.self()})

				post(a)
				synctest.Wait()
				connect(t, a, b)
				require.Zero(t, failures())
				time.Sleep(time.Minute)
				require.Equal(t, 1, failures(), "raft learns of the lost message")
				link := a.t.Peers()[0]
				require.True(t, link.Active, "the streams opened later: %v", link.LastError)

				post(a)
				time.Sleep(time.Minute)
				require.Equal(t, 2, failures())
				require.False(t, a.t.Peers()[0].Active)
			})
		})
	}
}
