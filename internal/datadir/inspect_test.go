package datadir

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

func command(t *testing.T, index uint64, user string, k wire.Kind, m proto.Message) *raftpb.Entry {
	c, err := wire.MessageCommand(index, k, m)
	require.NoError(t, err)
	c.User = user
	return &raftpb.Entry{
		Type:  raftpb.EntryNormal.Enum(),
		Term:  new(uint64(2)),
		Index: &index,
		Data:  wire.AppendCommand(nil, c),
	}
}

// written makes a member's directory with some commands in its log and its database, and a
// snapshot.
func written(t *testing.T) (dir, file string) {
	d := Dir{Path: t.TempDir()}
	require.NoError(t, d.now().Create())
	me := cluster.Member{ID: 1, Name: "a", PeerURLs: []string{"http://a:1"}}
	require.NoError(t, d.CreateLog(me.ID, 9, []cluster.Member{me},
		wal.Options{SegmentSize: 1 << 20}))
	log, rec, err := d.OpenLog(wal.Options{SegmentSize: 1 << 20})
	require.NoError(t, err)
	put := func(key, value string) *pb.PutRequest {
		return &pb.PutRequest{Key: []byte(key), Value: []byte(value)}
	}
	op := func(p *pb.PutRequest) *pb.RequestOp {
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: p}}
	}
	v2 := wire.V2Request{Method: wire.V2Put, Path: "/1/old", Val: "x"}
	entries := []*raftpb.Entry{
		{Type: raftpb.EntryNormal.Enum(), Term: new(uint64(2)), Index: new(uint64(2))},
		command(t, 3, "root", wire.KindPut, put("a/1", "one")),
		command(t, 4, "", wire.KindTxn, &pb.TxnRequest{Success: []*pb.RequestOp{op(put("b", "")),
			op(put("c", "four"))}}),
		command(t, 5, "", wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("a"),
			RangeEnd: []byte("b")}),
		command(t, 6, "", wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 7, TTL: 60}),
		{
			Type:  raftpb.EntryNormal.Enum(),
			Term:  new(uint64(2)),
			Index: new(uint64(7)),
			Data: wire.AppendCommand(nil, &wire.Command{ID: 7, Kind: wire.KindV2,
				Body: v2.Append(nil)}),
		},
		{
			Type:  raftpb.EntryNormal.Enum(),
			Term:  new(uint64(2)),
			Index: new(uint64(8)),
			Data: wire.AppendCommand(nil, &wire.Command{ID: 8, Kind: wire.KindV2, User: "root",
				Body: machine.RepeatBody(wire.KindPut, wire.AppendString(nil, 1, "a/1"))}),
		},
	}
	rec.HardState.Term, rec.HardState.Commit = new(uint64(2)), new(uint64(8))
	require.NoError(t, log.Append(rec.HardState, entries, true))
	require.NoError(t, log.Close())

	m, err := d.now().Databases(machine.Config{}, 0).Open(0)
	require.NoError(t, err)
	require.NoError(t, m.Apply(append(rec.Entries, entries...), &machine.Effects{}))
	require.NoError(t, m.Engine().Flush())
	v := m.Engine().View()
	plan, err := snapshot.Plan(context.Background(), v, snapshot.Options{})
	require.NoError(t, err)
	file = filepath.Join(t.TempDir(), "snapshot.db")
	f, err := os.Create(file)
	require.NoError(t, err)
	_, err = plan.WriteTo(f)
	require.NoError(t, err)
	require.NoError(t, f.Close())
	v.Release()
	require.NoError(t, m.Engine().Close())
	return d.Path, file
}

func TestInspectLog(t *testing.T) {
	dir, _ := written(t)
	read := func(path string, f Filter) (out []LogRecord) {
		require.NoError(t, InspectLog(path, f, func(r *LogRecord) error {
			r.Size = 0
			out = append(out, *r)
			return nil
		}))
		return out
	}
	all := read(dir, Filter{})
	require.Equal(t, all, read(filepath.Join(dir, "member", "wal"), Filter{}))
	require.Contains(t, all, LogRecord{Type: "metadata", Detail: "member 1, cluster 9"})
	require.Contains(t, all, LogRecord{Type: "member", Index: 1, Term: 1, Detail: "AddNode 1"})
	require.Contains(t, all, LogRecord{Type: "state", Index: 8, Term: 2, Detail: "vote 0"})
	put := LogRecord{Type: "command", Index: 3, Term: 2, Command: "put", User: "root",
		Key: []byte("a/1")}
	txn := LogRecord{Type: "command", Index: 4, Term: 2, Command: "txn", Key: []byte("b"),
		Detail: "2 operations"}
	del := LogRecord{Type: "command", Index: 5, Term: 2, Command: "delete_range", Key: []byte("a")}
	grant := LogRecord{Type: "command", Index: 6, Term: 2, Command: "lease_grant"}
	old := LogRecord{Type: "command", Index: 7, Term: 2, Command: "v2", Key: []byte("/1/old"),
		Detail: "PUT"}
	again := put
	again.Index, again.Detail = 8, "with a request ID"
	require.Equal(t, []LogRecord{put, txn, del, grant, old, again}, read(dir, Filter{From: 3}))
	require.Equal(t, []LogRecord{put, txn}, read(dir, Filter{From: 3, Limit: 2}))
	require.Equal(t, []LogRecord{put, del, again}, read(dir, Filter{Prefix: "a/"}))
	require.Equal(t, []LogRecord{txn}, read(dir, Filter{Prefix: "c"}), "the second operation has this key")
	require.ErrorIs(t, InspectLog(t.TempDir(), Filter{}, nil), wal.ErrNotFound)
}

func TestInspectKeys(t *testing.T) {
	dir, file := written(t)
	one := KeyRecord{Revision: 2, Key: []byte("a/1"), Version: 1, Size: 3}
	b := KeyRecord{Revision: 3, Key: []byte("b"), Version: 1}
	c := KeyRecord{Revision: 3, Sub: 1, Key: []byte("c"), Version: 1, Size: 4}
	gone := KeyRecord{Revision: 4, Key: []byte("a/1"), Deleted: true}
	for name, inspect := range map[string]func(Filter, func(*KeyRecord) error) error{
		"data directory": func(f Filter, v func(*KeyRecord) error) error {
			return InspectDatabase(dir, f, v)
		},
		"database": func(f Filter, v func(*KeyRecord) error) error {
			return InspectDatabase(filepath.Join(dir, "member", "db"), f, v)
		},
		"snapshot": func(f Filter, v func(*KeyRecord) error) error {
			return InspectSnapshot(file, f, v)
		},
	} {
		t.Run(name, func(t *testing.T) {
			read := func(f Filter) (out []KeyRecord) {
				require.NoError(t, inspect(f, func(r *KeyRecord) error {
					out = append(out, *r)
					return nil
				}))
				return out
			}
			require.Equal(t, []KeyRecord{one, b, c, gone}, read(Filter{}))
			require.Equal(t, []KeyRecord{b, c}, read(Filter{From: 3, Limit: 2}))
			require.Equal(t, []KeyRecord{one, gone}, read(Filter{Prefix: "a/"}))
			require.Empty(t, read(Filter{From: 1 << 63}))
			require.ErrorIs(t, inspect(Filter{}, func(*KeyRecord) error {
				return os.ErrClosed
			}), os.ErrClosed)
		})
	}
	require.ErrorContains(t, InspectDatabase(t.TempDir(), Filter{}, nil), "neither the data directory")
	require.ErrorIs(t, InspectSnapshot(filepath.Join(t.TempDir(), "none"), Filter{}, nil),
		os.ErrNotExist)
}

func TestInspectExplainsOwnCommands(t *testing.T) {
	c := &wire.Command{Kind: wire.KindRange, Body: machine.BesideEtcd()}
	r, _, err := describeEntry(&raftpb.Entry{Data: wire.AppendCommand(nil, c)})
	require.NoError(t, err)
	require.Equal(t, "range cairn/etcd: notes that an etcd is a member",
		r.Command+" "+string(r.Key)+": "+r.Detail)
}
