package datadir

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Alone has the options of StandAlone.
type Alone struct {
	// Raise raises the revision above those of the lost writes, and compacts all history. Restored
	// data that still wait for their raise get it in any case.
	Raise bool
	// Clock is as for machine.RaiseRevision.
	Clock int64
}

// StandAlone makes a member the only one of its cluster, with all its data: --force-new-cluster
// asks for it after most members are lost. It appends entries to the log that remove all other
// members.
//
// All entries of the log count as committed. This member may not know of every commit, and an
// acknowledged write must not be lost. No client was told that a write without a commit has failed.
//
// The forced cluster begins a history, unless the upgrade is unfinished. holds belongs to applied.
func StandAlone(
	log *wal.Log, rec *wal.Recovered, applied *cluster.View, holds history.Position, o Alone,
) error {
	me := cluster.ID(rec.Metadata.NodeID)
	members, err := membersAt(applied, rec.Entries)
	if err != nil {
		return err
	}
	next := rec.Start.Index + uint64(len(rec.Entries))
	var entries []*raftpb.Entry
	command := func(body []byte) {
		next++
		c := &wire.Command{ID: rand.Uint64(), Kind: wire.KindRange, Body: body}
		entries = append(entries, &raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Index: new(next),
			Term: new(rec.HardState.GetTerm()), Data: wire.AppendCommand(nil, c)})
	}
	last := machine.PositionAfter(holds, rec.Entries, math.MaxUint64).History
	if last != nil {
		command(machine.BeginHistory(history.Forced))
	}
	if o.Raise || last.RaiseDue() {
		command(machine.RaiseRevision(o.Clock))
	}
	add := func(kind raftpb.ConfChangeType, id cluster.ID, context any) error {
		cc := &raftpb.ConfChange{Type: kind.Enum(), NodeId: new(uint64(id))}
		if context != nil {
			b, err := json.Marshal(context)
			if err != nil {
				return err
			}
			cc.Context = b
		}
		data, err := proto.Marshal(cc)
		if err != nil {
			return err
		}
		next++
		entries = append(entries, &raftpb.Entry{
			Type:  raftpb.EntryConfChange.Enum(),
			Term:  new(rec.HardState.GetTerm()),
			Index: new(next),
			Data:  data,
		})
		return nil
	}
	var self *cluster.Member
	for _, m := range members {
		if m.ID == me {
			self = &m
		}
	}
	switch {
	case self == nil:
		// It gets its URL when the others are gone: one of them may have the same.
		m := cluster.Member{ID: me, PeerURLs: []string{"http://new-member.invalid:2380"}}
		err = add(raftpb.ConfChangeAddNode, me, m)
	case self.IsLearner:
		err = add(raftpb.ConfChangeAddNode, me, map[string]any{"id": me, "isPromote": true})
	}
	for _, m := range members {
		if m.ID != me && err == nil {
			err = add(raftpb.ConfChangeRemoveNode, m.ID, nil)
		}
	}
	if self == nil && err == nil {
		err = add(raftpb.ConfChangeUpdateNode, me,
			cluster.Member{ID: me, PeerURLs: []string{"http://localhost:2380"}})
	}
	if err != nil {
		return err
	}
	rec.HardState.Commit = &next
	if err := log.Append(rec.HardState, entries, true); err != nil {
		return err
	}
	rec.Entries = append(rec.Entries, entries...)
	return nil
}

// membersAt returns the members after the last entry. Some of the entries may be applied already.
func membersAt(applied *cluster.View, entries []*raftpb.Entry) ([]cluster.Member, error) {
	members := append([]cluster.Member(nil), applied.Members()...)
	for _, e := range entries {
		if e.GetType() != raftpb.EntryConfChange {
			continue
		}
		cc := &raftpb.ConfChange{}
		if err := proto.Unmarshal(e.GetData(), cc); err != nil {
			return nil, fmt.Errorf("cairn: membership change at index %d: %w", e.GetIndex(), err)
		}
		members = cluster.After(members, cc)
	}
	return members, nil
}

// LastMembers returns the members after the last entry of a log.
func LastMembers(rec *wal.Recovered, applied *cluster.View) ([]cluster.Member, error) {
	return membersAt(applied, rec.Entries)
}
