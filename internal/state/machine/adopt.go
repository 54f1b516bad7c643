package machine

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/v2store"
)

// Adopt replaces the members, the cluster version and the v2 keyspace by those in the v2 store of
// an etcd 3.4 or 3.5, which keeps them there. later are the entries that follow the store, up to
// the one that the state is at: their other effects are in the state already.
func (m *Machine) Adopt(s *v2store.Store, later []*raftpb.Entry) error {
	m.batch = m.eng.NewBatch()
	if err := m.config.Adopt(m.batch, s); err != nil {
		return err
	}
	m.tree.Adopt(m.batch, s)
	m.followVersion(m.config.View().Version())
	var eff Effects
	for _, e := range later {
		if e.GetType() == raftpb.EntryNormal {
			c, err := wire.ParseCommand(e.GetData())
			if err != nil {
				return &UnknownEntryError{Index: e.GetIndex()}
			}
			switch c.Kind {
			case wire.KindV2, wire.KindMemberAttrSet, wire.KindClusterVersionSet:
			default:
				continue
			}
		}
		if err := m.entry(e, &eff); err != nil {
			return err
		}
	}
	m.tree.TakeEvents()
	b := m.batch
	m.batch = nil
	m.kv.EndBatch(b)
	if err := m.eng.Commit(b); err != nil {
		return err
	}
	m.publish()
	return nil
}

// ConfState returns the members that raft knew after the last entry, nil if the database does not
// have them.
func ConfState(eng engine.Engine) (*raftpb.ConfState, error) {
	b, ok, err := eng.Get(engine.Meta, metaConfState)
	if err != nil || !ok {
		return nil, err
	}
	var c confState
	if err := json.Unmarshal(b, &c); err != nil {
		return nil, fmt.Errorf("machine: meta %s: %w", metaConfState, err)
	}
	return &raftpb.ConfState{Voters: c.Voters, Learners: c.Learners}, nil
}

// AppliedIndex returns the index of the last entry whose effect is in a database, 0 if there is
// none.
func AppliedIndex(eng engine.Engine) (uint64, error) { return metaNumber(eng, metaIndex) }

// metaNumber reads a number that etcd stores with the state, 0 if it is missing.
func metaNumber(eng engine.Engine, name []byte) (uint64, error) {
	b, ok, err := eng.Get(engine.Meta, name)
	if err != nil || !ok {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("machine: meta %s is %d bytes long, not 8", name, len(b))
	}
	return binary.BigEndian.Uint64(b), nil
}

// SetApplied stores the index and the term of the last entry whose effect is in the database.
func SetApplied(b engine.Batch, index, term uint64) {
	b.Set(engine.Meta, metaIndex, binary.BigEndian.AppendUint64(nil, index))
	b.Set(engine.Meta, metaTerm, binary.BigEndian.AppendUint64(nil, term))
}
