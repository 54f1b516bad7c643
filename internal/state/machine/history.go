package machine

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The keys of Range commands for histories, and those of the records (docs/format/history.md).
const (
	beginHistoryKey  = ownKeys + "history"
	shareHistoryKey  = ownKeys + "history/etcd"
	resumeHistoryKey = ownKeys + "history/cairn"
	level4Key        = ownKeys + "level/4"
	level5Key        = ownKeys + "level/5"

	historyRecord = "cairnHistory"
	// sourceRecord takes its place in a backup. An etcd or an older cairn that restores the backup
	// keeps unknown records, and its cluster must not seem to continue the history.
	sourceRecord = "cairnSource"
)

// summedRevisions is how many of the latest revisions the checksum of restored data covers. In a
// known history, the revision alone determines all keys.
const summedRevisions = 1000

// BeginHistory returns the body of a KindRange command that begins a history, and so level 3.
func BeginHistory(kind history.Kind) []byte {
	return wire.AppendString(wire.AppendString(nil, 1, beginHistoryKey), 2, string(kind))
}

// RaiseLevel returns the body of a KindRange command that raises the cluster to the level of this
// program. It also begins a history of the kind, if there is none.
func RaiseLevel(kind history.Kind) []byte {
	return wire.AppendString(wire.AppendString(nil, 1, level5Key), 2, string(kind))
}

// ShareHistory returns the body of a KindRange command that notes an etcd in a named history. It
// also gives the record to members whose databases have come from that etcd.
func ShareHistory(h *history.History) []byte {
	return wire.AppendString(wire.AppendString(nil, 1, shareHistoryKey), 2,
		string(h.WithEtcd().Bytes()))
}

// ResumeHistory returns the body of a KindRange command that undoes ShareHistory.
func ResumeHistory() []byte { return wire.AppendString(nil, 1, resumeHistoryKey) }

// Level returns the highest protocol level whose formats the cluster may store and send. Ask it
// before you write anything that the previous release cannot read. CheckLevel does so for commands.
func (v *View) Level() wire.Level { return levelOf(v.History) }

func levelOf(h *history.History) wire.Level {
	if h == nil {
		return wire.Level2
	}
	return h.Level
}

// Position returns what this member holds.
func (v *View) Position() history.Position {
	return history.Position{History: v.History, Index: v.Applied, Revision: v.KV.Rev()}
}

// PositionAfter returns the position after the entries up to an index, without applying them.
func PositionAfter(p history.Position, entries []*raftpb.Entry, last uint64) history.Position {
	for _, e := range entries {
		if e.GetIndex() > p.Index && e.GetIndex() <= last {
			p = history.Position{History: historyAfter(p.History, e, 0), Index: e.GetIndex()}
		}
	}
	return p
}

// historyAfter returns the history after an entry.
func historyAfter(h *history.History, e *raftpb.Entry, rev int64) *history.History {
	h = h.Follow(e.GetIndex(), e.GetTerm(), e.GetData())
	row, argument := rangeRowOf(e)
	if row == nil || row.history == nil {
		return h
	}
	at := history.Mark{Index: e.GetIndex(), Term: e.GetTerm(), Sum: history.Sum(e.GetData())}
	return row.history(h, argument, at, rev)
}

// rangeRowOf returns nil unless the entry has a Range of cairn that this version knows.
func rangeRowOf(e *raftpb.Entry) (row *ownCommand, argument []byte) {
	if e.GetType() != raftpb.EntryNormal || wire.FirstKind(e.GetData()) != wire.KindRange {
		return nil, nil
	}
	c, err := wire.ParseCommand(e.GetData())
	if err != nil || c.Kind != wire.KindRange {
		return nil, nil
	}
	row, argument, _ = findRange(c.Body)
	return row, argument
}

func isFirstKind(argument []byte) bool {
	kind := history.Kind(argument)
	return kind == history.Founded || kind == history.Upgraded
}

func isKind(argument []byte) bool {
	return isFirstKind(argument) || history.Kind(argument) == history.Forced
}

func isHistory(argument []byte) bool {
	_, err := history.Parse(argument)
	return err == nil
}

func beginHistory(h *history.History, kind []byte, at history.Mark, rev int64) *history.History {
	return h.Begin(history.Kind(kind), at, rev)
}

func beginLevel4(h *history.History, kind []byte, at history.Mark, rev int64) *history.History {
	return beginHistory(h, kind, at, rev).WithLevel(wire.Level4)
}

func beginLevel5(h *history.History, kind []byte, at history.Mark, rev int64) *history.History {
	return beginHistory(h, kind, at, rev).WithLevel(wire.Level5)
}

func shareHistory(h *history.History, record []byte, _ history.Mark, _ int64) *history.History {
	if h == nil {
		h, _ = history.Parse(record) // isHistory has checked it
	}
	return h.WithEtcd()
}

func resumeHistory(h *history.History, _ []byte, at history.Mark, _ int64) *history.History {
	return h.WithoutEtcd(at)
}

func (m *Machine) setHistory(h *history.History) {
	if h != m.history {
		m.history = h
		storeHistory(m.batch, h)
	}
}

func storeHistory(b engine.Batch, h *history.History) {
	if h == nil {
		b.Delete(engine.Cluster, []byte(historyRecord))
		return
	}
	b.Set(engine.Cluster, []byte(historyRecord), h.Bytes())
}

func readHistory(eng engine.Engine, record string) (*history.History, error) {
	b, found, err := eng.Get(engine.Cluster, []byte(record))
	if err != nil || !found {
		return nil, err
	}
	return history.Parse(b)
}

// NoteEtcdInHistory is for the database of an etcd that a member takes over.
func NoteEtcdInHistory(eng engine.Engine) error {
	h, err := readHistory(eng, historyRecord)
	if h == nil {
		return err
	}
	b := eng.NewBatch()
	storeHistory(b, h.WithEtcd())
	return eng.Commit(b)
}

// ForBackup says how a backup differs from the state, in the form of ForEtcd.
func (v *View) ForBackup() map[engine.Space]map[string][]byte {
	if v.History == nil {
		return nil
	}
	line := v.History.Line(history.Point{Index: v.Applied, Revision: v.KV.Rev()})
	return map[engine.Space]map[string][]byte{engine.Cluster: {cluster.CharterKey: nil,
		historyRecord: nil, sourceRecord: history.Restore(line, 0, 0).Bytes()}}
}

// LineOfBackup returns where the data in a backup come from. It reads no keys, so a point may lack
// its revision. The line is never empty.
func LineOfBackup(eng engine.Engine) (history.Line, error) {
	index, err := metaNumber(eng, metaIndex)
	if err != nil {
		return nil, err
	}
	here := history.Point{Index: index}
	saved, err := readHistory(eng, sourceRecord)
	switch {
	case saved == nil || len(saved.Ancestors) == 0:
		return history.Line{here}, err
	case saved.Ancestors[0].Index == index:
		return saved.Ancestors, nil
	}
	// A program that keeps no record has restored an earlier backup, and has made this one.
	return history.Prepend(here, saved.Ancestors), nil
}

// ancestors returns those of a cluster that is restored from the present state.
func (m *Machine) ancestors(source string) ([]history.Point, error) {
	here := history.Point{Index: m.applied, Revision: m.kv.Rev(), Source: source}
	if m.history != nil {
		return m.history.Line(here), nil
	}
	saved, err := readHistory(m.eng, sourceRecord)
	if saved == nil || len(saved.Ancestors) == 0 {
		return []history.Point{here}, err
	}
	if at := saved.Ancestors[0]; at.Index == here.Index && at.Revision == here.Revision {
		saved.Ancestors[0].Source = source
		return saved.Ancestors, nil
	}
	// A program that keeps no record has restored the backup before.
	return history.Prepend(here, saved.Ancestors), nil
}

// RestoredByEtcd begins the history of data that a tool of etcd has restored.
func (m *Machine) RestoredByEtcd() error {
	m.history = nil // a copied database may have a record, but the tool has overwritten its index
	ancestors, err := m.ancestors("")
	if err != nil {
		return err
	}
	return m.beginRestored(ancestors, false)
}

// beginRestored stores the history of a restore. Members that restore equal data get equal
// checksums, even from different files. The level is part of the checksum, because all members of a
// cluster must have the same one.
func (m *Machine) beginRestored(ancestors []history.Point, raiseDue bool) error {
	var parent history.ID
	for _, p := range slices.Backward(ancestors) {
		if p.History != 0 {
			parent = p.History
		}
	}
	rev, compacted := m.kv.Rev(), max(0, m.kv.CompactRev())
	sum := sha256.New()
	_, _ = fmt.Fprintln(sum, parent, rev, compacted, m.digest(), len(m.alarms.list()),
		wire.CurrentLevel)
	if raiseDue { // a test copy must not form a cluster with the other members
		_, _ = fmt.Fprintln(sum, raiseKey)
	}
	records := m.eng.View()
	defer records.Release()
	first := wire.AppendRevKey(nil, wire.Rev{Main: max(compacted, rev-summedRevisions) + 1}, false)
	if err := records.Scan(engine.Key, first, nil, func(key, value []byte) bool {
		sum.Write(key)
		sum.Write(value)
		return true
	}); err != nil {
		return err
	}
	m.history = history.Restore(ancestors, history.Sum(sum.Sum(nil)), m.applied).
		WithLevel(wire.CurrentLevel)
	m.history.Log.RaiseDue = raiseDue
	b := m.eng.NewBatch()
	b.Delete(engine.Cluster, []byte(sourceRecord))
	storeHistory(b, m.history)
	if err := m.eng.Commit(b); err != nil {
		return err
	}
	m.publish()
	return nil
}
