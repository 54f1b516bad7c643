package datadir

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Filter selects records. The zero value selects all.
type Filter struct {
	// From is the lowest log index, or the lowest revision.
	From uint64
	// Limit is the largest number of records. 0 stands for no limit.
	Limit int
	// Prefix selects the records of keys that begin with it.
	Prefix string
}

// errLimit ends reading after Filter.Limit records.
var errLimit = errors.New("datadir: there are enough records")

// LogRecord describes a record of the write-ahead log.
type LogRecord struct {
	// Type is "command" or "member" for an entry. Other records are "state" (term, vote and commit
	// index of the member), "mark" (a start reads the log from here) and "metadata".
	Type string `json:"type"`
	// Index of the entry, the commit index of a state, or the index of a mark.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// Command is the name of the command, such as "put". It is empty for the first entry of a
	// leader.
	Command string `json:"command,omitempty"`
	// User who has sent the command. It is empty without authentication.
	User string `json:"user,omitempty"`
	// Key is the key of the command, or the first of them.
	Key []byte `json:"key,omitempty"`
	// Detail describes a change of members, or what other records contain.
	Detail string `json:"detail,omitempty"`
	// Size of the entry in bytes.
	Size int `json:"size"`
}

// InspectLog calls visit for the records of a log, in the order in which they were written. An
// entry may come again with the same index and a higher term: it replaces the first one and all
// behind it. path is a data directory, or the directory of a log. Only one record at a time is in
// memory.
func InspectLog(path string, f Filter, visit func(*LogRecord) error) error {
	d, err := scanAround(path)
	if err != nil {
		return err
	}
	dir := path
	if d.HasLog {
		dir = d.Log
	}
	n := 0
	err = wal.Read(vfs.OS(), dir, func(r *wal.Record) error {
		out, keys, err := describe(r)
		if err != nil {
			return fmt.Errorf("%s at offset %d: %w", r.File, r.Offset, err)
		}
		entry := r.Type == wal.TypeEntry
		switch {
		case out == nil, out.Index < f.From, !entry && f.From > 0:
			return nil
		case f.Prefix != "" && !slices.ContainsFunc(keys, wire.Prefix(f.Prefix).Overlaps):
			return nil
		}
		if err := visit(out); err != nil {
			return err
		}
		if n++; n == f.Limit {
			return errLimit
		}
		return nil
	})
	if err == errLimit {
		return nil
	}
	return err
}

// describe returns a description of a record, nil if it has no meaning of its own, and the keys of
// its command.
func describe(r *wal.Record) (*LogRecord, []wire.Range, error) {
	switch r.Type {
	case wal.TypeMetadata:
		m, err := r.Metadata()
		me, id := cluster.ID(m.NodeID), cluster.ID(m.ClusterID)
		detail := fmt.Sprintf("member %s, cluster %s", me, id)
		return &LogRecord{Type: "metadata", Detail: detail, Size: len(r.Data)}, nil, err
	case wal.TypeState:
		s, err := r.State()
		out := &LogRecord{Type: "state", Index: s.GetCommit(), Term: s.GetTerm(), Size: len(r.Data)}
		out.Detail = fmt.Sprintf("vote %s", cluster.ID(s.GetVote()))
		return out, nil, err
	case wal.TypeMark:
		m, err := r.Mark()
		return &LogRecord{Type: "mark", Index: m.Index, Term: m.Term, Size: len(r.Data)}, nil, err
	case wal.TypeEntry:
		e, err := r.Entry()
		if err != nil {
			return nil, nil, err
		}
		return describeEntry(e)
	}
	return nil, nil, nil
}

func describeEntry(e *raftpb.Entry) (*LogRecord, []wire.Range, error) {
	out := &LogRecord{
		Type:  "command",
		Index: e.GetIndex(),
		Term:  e.GetTerm(),
		Size:  len(e.GetData()),
	}
	if e.GetType() != raftpb.EntryNormal {
		out.Type = "member"
		cc := &raftpb.ConfChange{}
		if err := proto.Unmarshal(e.GetData(), cc); err != nil {
			return nil, nil, err
		}
		change := strings.TrimPrefix(cc.GetType().String(), "ConfChange")
		out.Detail = fmt.Sprintf("%s %s", change, cluster.ID(cc.GetNodeId()))
		return out, nil, nil
	}
	if len(e.GetData()) == 0 {
		out.Detail = "a new leader"
		return out, nil, nil
	}
	c, err := wire.ParseCommand(e.GetData())
	if err != nil {
		return nil, nil, err
	}
	out.Detail = machine.Purpose(&c)
	if c.Kind == wire.KindV2 {
		if q, err := wire.ParseV2Request(c.Body); err == nil {
			out.Detail = strings.TrimSpace(q.Method + " " + out.Detail)
			if write, ok := machine.Repeated(&c, &q); ok {
				c, out.Detail = write, "with a request ID"
			}
		}
	}
	out.Command = commandName(c.Kind)
	out.User = c.User
	keys := commandKeys(&c)
	if len(keys) > 0 {
		out.Key = []byte(keys[0].Lo)
	}
	if c.Kind == wire.KindTxn {
		out.Detail = strings.TrimSpace(fmt.Sprintf("%d operations %s", len(keys), out.Detail))
	}
	return out, keys, nil
}

// commandName returns the name that the API has for a command.
func commandName(k wire.Kind) string {
	if k == wire.KindV2 {
		return "v2"
	}
	fields := (&pb.InternalRaftRequest{}).ProtoReflect().Descriptor().Fields()
	if f := fields.ByNumber(protowire.Number(k)); f != nil {
		return string(f.Name())
	}
	return fmt.Sprintf("unknown (%d)", k)
}

// commandKeys returns the keys that a command reads or writes. Malformed commands have none.
func commandKeys(c *wire.Command) (out []wire.Range) {
	switch c.Kind {
	case wire.KindPut:
		if p, ok := wire.ParsePut(c.Body); ok {
			out = append(out, wire.One(string(p.Key)))
		}
	case wire.KindRange:
		if q, ok := wire.ParseRangeRequest(c.Body); ok {
			out = append(out, wire.ParseRange(q.Key, q.End))
		}
	case wire.KindDeleteRange:
		if d, ok := wire.ParseDelete(c.Body); ok {
			out = append(out, wire.ParseRange(d.Key, d.End))
		}
	case wire.KindTxn:
		if t, ok := wire.ParseTxn(c.Body); ok {
			out = txnKeys(out, t)
		}
	case wire.KindV2:
		if q, err := wire.ParseV2Request(c.Body); err == nil {
			out = append(out, wire.One(q.Path))
		}
	}
	return out
}

func txnKeys(out []wire.Range, t *wire.TxnRequest) []wire.Range {
	for _, op := range slices.Concat(t.Success, t.Failure) {
		switch {
		case op.Put != nil:
			out = append(out, wire.One(string(op.Put.Key)))
		case op.Range != nil:
			out = append(out, wire.ParseRange(op.Range.Key, op.Range.End))
		case op.Delete != nil:
			out = append(out, wire.ParseRange(op.Delete.Key, op.Delete.End))
		case op.Txn != nil:
			out = txnKeys(out, op.Txn)
		}
	}
	return out
}

// KeyRecord describes what one revision has made of one key.
type KeyRecord struct {
	Revision int64 `json:"revision"`
	// Sub is the place among the changes of the same revision.
	Sub int64  `json:"sub"`
	Key []byte `json:"key"`
	// Deleted is true if the revision has deleted the key.
	Deleted bool  `json:"deleted,omitempty"`
	Version int64 `json:"version,omitempty"`
	Lease   int64 `json:"lease,omitempty"`
	// Size of the value in bytes.
	Size int `json:"value_size"`
}

// keyVisitor selects the records of keys.
type keyVisitor struct {
	Filter
	n     int
	visit func(*KeyRecord) error
}

func (v *keyVisitor) pair(key, value []byte) error {
	rev, deleted, err := wire.ParseRevKey(key)
	if err != nil {
		return err
	}
	if uint64(rev.Main) < v.From || len(value) == 0 { // an empty record only raises the revision
		return nil
	}
	kv, err := wire.ParseKV(value)
	if err != nil {
		return fmt.Errorf("revision %v: %w", rev, err)
	}
	f := kv.Fields()
	if !strings.HasPrefix(f.Key, v.Prefix) {
		return nil
	}
	if err := v.visit(&KeyRecord{
		Revision: rev.Main,
		Sub:      rev.Sub,
		Key:      []byte(f.Key),
		Deleted:  deleted,
		Version:  f.Version,
		Lease:    f.LeaseID,
		Size:     len(f.Value),
	}); err != nil {
		return err
	}
	if v.n++; v.n == v.Limit {
		return errLimit
	}
	return nil
}

// InspectDatabase calls visit for the keys in the database of a stopped member, ordered by
// revision. path is a data directory, or the directory of a database. The newest writes may be only
// in the log.
func InspectDatabase(path string, f Filter, visit func(*KeyRecord) error) error {
	d, err := scanAround(path)
	if err != nil {
		return err
	}
	if d.HasMember {
		all := d.Databases(machine.Config{}, 0)
		name, err := all.current()
		if err != nil {
			return err
		}
		path = all.path(name)
	}
	names, _ := vfs.OS().List(path)
	if !slices.ContainsFunc(names, isManifest) {
		return fmt.Errorf("%s is neither the data directory of a member nor a database", path)
	}
	eng, err := openReadOnly(vfs.OS(), path, 0)
	if err != nil {
		return err
	}
	v := &keyVisitor{Filter: f, visit: visit}
	var own error
	lo := wire.AppendRevKey(nil, wire.Rev{Main: int64(min(f.From, math.MaxInt64))}, false)
	err = eng.Scan(engine.Key, lo, nil, func(key, value []byte) bool {
		own = v.pair(key, value)
		return own == nil
	})
	if own == errLimit {
		own = nil
	}
	return errors.Join(err, own, eng.Close())
}

// InspectSnapshot calls visit for the keys in a database file, ordered by revision.
func InspectSnapshot(path string, f Filter, visit func(*KeyRecord) error) error {
	file, err := snapshot.OpenFile(vfs.OS(), path)
	if err != nil {
		return err
	}
	v := &keyVisitor{Filter: f, visit: visit}
	err = file.Each(engine.Key.Bucket(), v.pair)
	if err == errLimit {
		err = nil
	}
	return errors.Join(err, file.Close())
}
