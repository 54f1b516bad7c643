package cluster

import (
	"encoding/json"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/wire"
)

// FromOldLog returns entries that have the effect here that they had on protocol level 0. That
// level took an index of the v2 API for each change of the members, of their URLs and of the
// cluster version. Later levels do so only for a marked change.
//
// A log has no number that says which part level 0 has written. But only level 0 writes v2 requests
// without a Range, and it writes no Range.
func FromOldLog(entries []*raftpb.Entry) []*raftpb.Entry {
	end := 0
	for i, e := range entries {
		if e.GetType() != raftpb.EntryNormal {
			continue
		}
		kind := wire.FirstKind(e.GetData())
		if kind == wire.KindRange {
			break
		}
		if kind == wire.KindV2 {
			if c, err := wire.ParseCommand(e.GetData()); err == nil && !c.Raw {
				end = i
			}
		}
	}
	if end == 0 {
		return entries
	}
	entries = slices.Clone(entries)
	for i, e := range entries[:end] {
		if b := counted(e); b != nil {
			entries[i] = &raftpb.Entry{Type: e.Type, Term: e.Term, Index: e.Index, Data: b}
		}
	}
	return entries
}

// counted returns the data of a change with the mark, or nil if the entry needs no mark.
func counted(e *raftpb.Entry) []byte {
	if e.GetType() == raftpb.EntryConfChange {
		return countedChange(e.GetData())
	}
	c, err := wire.ParseCommand(e.GetData())
	if err != nil || !c.Kind.ChangesCluster() || wire.CountsInV2(c.Body) {
		return nil
	}
	c.Body = wire.WithV2Count(c.Body)
	return wire.AppendCommand(nil, &c)
}

func countedChange(data []byte) []byte {
	var cc raftpb.ConfChange
	var c Context
	// The first entries of a cluster have no ID. All levels count them.
	if proto.Unmarshal(data, &cc) != nil || cc.GetId() == 0 ||
		len(cc.Context) > 0 && json.Unmarshal(cc.Context, &c) != nil || c.CountsInV2 {
		return nil
	}
	c.CountsInV2 = true
	cc.Context, _ = json.Marshal(c) // both values were just decoded, so they can be encoded
	data, _ = proto.Marshal(&cc)
	return data
}
