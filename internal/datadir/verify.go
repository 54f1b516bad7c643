package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// ErrUnsound is the error of Verify when it has reported faults.
var ErrUnsound = errors.New("cairn: the data directory is not sound")

// mostFaults is how many faults Verify describes. It only counts further ones.
const mostFaults = 100

// Verify reads the whole data directory of a stopped member and checks it: the checksum of every
// log record and of every database block, the history of each key, and that log and database fit
// together. It changes nothing. It writes its findings to w, one per line.
func Verify(w io.Writer, dir Dir) error {
	d, err := dir.ScanKnown()
	if err == nil {
		_, err = layout.Plan(d.State, layout.Verify)
	}
	if err != nil {
		return err
	}
	v := &verifier{w: w, dir: d}
	if err := d.DataLink.Err(); err != nil {
		v.fault("%v", err)
	}
	if err := v.log(); err != nil {
		v.fault("%v", err)
	}
	if err := v.database(); err != nil {
		v.fault("%v", err)
	}
	if v.faults > 0 {
		v.say("%d faults", v.faults)
		return ErrUnsound
	}
	v.say("sound")
	return nil
}

type verifier struct {
	w      io.Writer
	dir    Scanned
	faults int
	report *wal.Report // nil if the log cannot be read
}

func (v *verifier) say(format string, args ...any) { fmt.Fprintf(v.w, format+"\n", args...) }

func (v *verifier) fault(format string, args ...any) {
	if v.faults++; v.faults <= mostFaults {
		v.say("FAULT "+format, args...)
	}
}

func (v *verifier) log() error {
	dir := v.dir.Log
	report, err := wal.Verify(v.dir.fs(), dir)
	if err != nil {
		return err
	}
	v.report = report
	v.say("log       %s: %d segments, %d records, entries %d to %d, committed %d, term %d",
		dir, len(report.Segments), report.Records, report.First, report.Last,
		report.HardState.GetCommit(), report.HardState.GetTerm())
	for _, file := range report.Stale {
		v.say("          %s is incomplete, but no start needs it", file)
	}
	if report.Torn != nil {
		v.say("          its end is torn, as a crash leaves it; a start repairs that: %v",
			report.Torn)
	}
	return wal.Read(v.dir.fs(), dir, func(r *wal.Record) error {
		if r.Type != wal.TypeEntry {
			return nil
		}
		e, err := r.Entry()
		if err != nil {
			return err
		}
		if err := checkEntry(e); err != nil {
			v.fault("%s at offset %d: entry %d: %v", r.File, r.Offset, e.GetIndex(), err)
		}
		return nil
	})
}

func checkEntry(e *raftpb.Entry) error {
	switch {
	case len(e.GetData()) == 0:
		return nil
	case e.GetType() == raftpb.EntryNormal:
		_, err := wire.ParseCommand(e.GetData())
		return err
	case e.GetType() == raftpb.EntryConfChange:
		return proto.Unmarshal(e.GetData(), &raftpb.ConfChange{})
	}
	return fmt.Errorf("entries of type %v are not known", e.GetType())
}

func (v *verifier) database() error {
	name, err := v.dir.nextDatabase(v.report)
	if err != nil {
		return err
	}
	path := v.dir.Databases(machine.Config{}, 0).path(name)
	eng, err := openReadOnly(v.dir.fs(), path, 0)
	if err != nil {
		return err
	}
	defer eng.Close()
	if err := eng.Check(); err != nil {
		if d, ok := errors.AsType[*engine.Damage](err); !ok || d.Drop == nil {
			return err
		}
		v.fault("%v; this is the saved index, which the member makes anew", err)
	}
	kv, err := mvcc.Verify(eng, func(err error) { v.fault("%s: %v", path, err) })
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	runtime.GC() // or the index would come on top of the memory of Verify
	m, err := machine.Open(machine.Config{}, eng)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	view := m.View()
	if view.KV.Rev() < kv.Rev || view.KV.Keys() != kv.Keys {
		v.fault("%s: the index has %d keys at revision %d, the records make %d at %d",
			path, view.KV.Keys(), view.KV.Rev(), kv.Keys, kv.Rev)
	}
	for id, n := range kv.Leased {
		if _, ok := view.Leases.Get(id); !ok {
			v.fault("%s: %d keys have the lease %x, which is not there", path, n, uint64(id))
		}
	}
	hash, err := hashOf(eng, view)
	if err != nil {
		return err
	}
	v.say("database  %s: applied %d, revision %d, compacted %d, "+
		"%d records, %d keys, %d leases, hash %d", path, view.Applied, view.KV.Rev(), kv.CompactRev,
		kv.Records, kv.Keys, view.Leases.Len(), hash)
	for _, member := range view.Cluster.Members() {
		v.say("member    %s %s %v", member.ID, member.Name, member.PeerURLs)
	}
	for _, a := range view.Alarms {
		v.say("alarm     %v of member %s", a.Type, a.Member)
	}
	v.together(path, view.Applied)
	return nil
}

// nextDatabase returns the name of the database that the next start opens. report describes the
// log; it is nil if the log cannot be read.
func (d Scanned) nextDatabase(report *wal.Report) (string, error) {
	all, start := d.Databases(machine.Config{}, 0), uint64(0)
	if report != nil {
		start = newestMark(report)
	}
	name, _, err := all.next(start)
	if err != nil {
		return "", err
	}
	if found, err := all.exists(name); !found {
		return "", cmp.Or(err, fmt.Errorf("there is no database: %s", all.path(name)))
	}
	return name, nil
}

// newestMark returns the index behind which a start reads the log: that of the newest committed
// mark.
func newestMark(r *wal.Report) (index uint64) {
	for _, m := range r.Marks {
		if m.Index <= r.HardState.GetCommit() {
			index = max(index, m.Index)
		}
	}
	return index
}

// together checks that the log continues the database without a gap.
func (v *verifier) together(db string, applied uint64) {
	if v.report == nil {
		return
	}
	if start := newestMark(v.report); applied < start {
		v.fault("%s is at index %d, but the log begins behind %d: entries between are lost",
			db, applied, start)
	}
	if last := max(v.report.Last, newestMark(v.report)); applied > last {
		v.fault("%s is at index %d, but the log ends at %d: entries were lost", db, applied, last)
	}
}

func hashOf(eng engine.Engine, view *machine.View) (uint32, error) {
	records := eng.View()
	defer records.Release()
	return view.KV.HashKV(records, view.KV.Rev(), view.KV.CompactRev())
}
