package undo

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/bulk"
)

// emptyKV is a cluster without keys, at revision 5.
type emptyKV struct{ client.KV }

func (emptyKV) Do(context.Context, client.Op) (client.OpResponse, error) {
	return (&client.GetResponse{Header: &pb.ResponseHeader{Revision: 5}}).OpResponse(), nil
}

func TestARevertTrustsNoHistoryThatLacksSomething(t *testing.T) {
	version := func(revision int64) *client.KeyValue {
		return &client.KeyValue{Key: []byte("k"), CreateRevision: 2, ModRevision: revision,
			Version: revision - 1,
			Value:   []byte{byte(revision)}}
	}
	encoded := func(revision int64) []byte {
		b, err := proto.Marshal(version(revision))
		require.NoError(t, err)
		return b
	}
	change := &inspectpb.PastChange{Revision: 3, Kv: encoded(3), Previous: encoded(2)}
	page := &inspectpb.ChangesPage{Changes: []*inspectpb.PastChange{change}}
	source := History{Client: &client.Client{KV: emptyKV{}}, Revision: 2,
		Page: func(context.Context, *inspectpb.ChangesRequest) (*inspectpb.ChangesPage, error) {
			return page, nil
		}}
	choice := Choice{Range: Range{Prefix: "k", Exact: true},
		Revisions: Revisions{{First: 3, Last: 3}}}
	var step Step
	revert := func(now *client.KeyValue) error {
		present := bulk.StreamOf(func(each func(*client.KeyValue) error) error {
			if now == nil {
				return nil
			}
			return each(now)
		})
		read := readerOf(present)
		return eachReverted(t.Context(), source, read, choice, func(d difference) error {
			step = choice.decide(d)
			return nil
		})
	}
	require.NoError(t, revert(version(3)))
	require.Equal(t, Reset, step.Action)
	require.Empty(t, step.Left)
	require.NoError(t, revert(version(6)))
	require.Equal(t, ChangedLater, step.Left, "a write after the end of the history")
	require.NoError(t, revert(nil))
	require.Equal(t, ChangedLater, step.Left, "a deletion after the end of the history")

	change.Previous = nil
	require.ErrorIs(t, revert(version(3)), ErrIncomplete, "the key must not pass as a new one")
	page.Oldest = 5
	require.ErrorIs(t, revert(version(3)), ErrIncomplete)
}

// listedSource has the same changes for each range, as a Source may.
type listedSource struct {
	Source
	changes []Change
}

func (listedSource) Keys(context.Context, Range) bulk.KeyStream {
	return bulk.StreamOf(func(func(*client.KeyValue) error) error { return nil })
}

func (s listedSource) Changes(_ context.Context, _ Range, each func(Change) error) error {
	for _, c := range s.changes {
		if err := each(c); err != nil {
			return err
		}
	}
	return nil
}

func TestARevertOfADeletionLeavesOtherKeysAndLaterWrites(t *testing.T) {
	var source listedSource
	for _, key := range []string{"chosen", "other", "written again"} {
		source.changes = append(source.changes, Change{Revision: 3, Deleted: true,
			Kv:       &client.KeyValue{Key: []byte(key)},
			Previous: &client.KeyValue{Key: []byte(key), CreateRevision: 2, ModRevision: 2}})
	}
	present := bulk.StreamOf(func(each func(*client.KeyValue) error) error {
		return each(&client.KeyValue{Key: []byte("written again"), ModRevision: 9})
	})
	choice := Choice{Range: Range{Match: func(key string) bool { return key != "other" }},
		Revisions: Revisions{{First: 3, Last: 3}}}

	changedLater := map[string]bool{}
	read := readerOf(present)
	require.NoError(t, eachReverted(t.Context(), source, read, choice, func(d difference) error {
		changedLater[string(d.old.Key)] = d.changedLater
		return nil
	}))
	require.Equal(t, map[string]bool{"chosen": false, "written again": true}, changedLater)
}

// readerOf returns the read of a cluster with some keys.
func readerOf(all bulk.KeyStream) func(Range) bulk.KeyStream {
	return func(r Range) bulk.KeyStream {
		return bulk.StreamOf(func(each func(*client.KeyValue) error) error {
			return bulk.EachKey(all, func(kv *client.KeyValue) error {
				key := string(kv.Key)
				if key == r.Prefix || (!r.Exact && strings.HasPrefix(key, r.Prefix)) {
					return each(kv)
				}
				return nil
			})
		})
	}
}

func TestOnlyTheChangedFoldersAreRead(t *testing.T) {
	parts := changedParts{whole: Range{Prefix: "a"}, exact: map[string]bool{}}
	var read []Range
	list := func() {
		read = nil
		require.NoError(t, bulk.EachKey(parts.keys(func(r Range) bulk.KeyStream {
			read = append(read, r)
			return func(func(*client.KeyValue, error) bool) {}
		}), nil))
	}
	for _, key := range []string{"ab/x/1", "a/1", "a-b", "ab/2"} {
		parts.add(key)
	}
	list()
	require.Equal(t, []Range{{Prefix: "a-b", Exact: true}, {Prefix: "a/"}, {Prefix: "ab/"}}, read)
	for i := range maxChangedParts {
		parts.add("a" + strings.Repeat("x", i+1))
	}
	list()
	require.Equal(t, []Range{parts.whole}, read)
}
