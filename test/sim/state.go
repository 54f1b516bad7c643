package sim

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// effectHashes are hashes of all effects of the applied entries. There is one hash for each kind of
// effect, so that the hashes do not depend on how entries were grouped into batches.
type effectHashes struct {
	results  uint64
	changes  uint64
	events   uint64
	leases   uint64
	conf     uint64
	sessions uint64
}

func hashStrings(h uint64, parts ...string) uint64 {
	for _, p := range parts {
		h = hashInts(h, int64(len(p)))
		for i := range len(p) {
			h = (h ^ uint64(p[i])) * 1099511628211
		}
	}
	return h
}

func hashInts(h uint64, parts ...int64) uint64 {
	for _, p := range parts {
		h = (h ^ uint64(p)) * 1099511628211
		h ^= h >> 29
	}
	return h
}

func (s *effectHashes) add(eff *machine.Effects) {
	for i := range eff.Results {
		s.result(&eff.Results[i])
	}
	for i := range eff.Changes {
		s.change(&eff.Changes[i])
	}
	for _, e := range eff.Events {
		s.events = hashEvent(s.events, e)
	}
	for _, e := range eff.Leases {
		s.leases = hashInts(s.leases, e.Lease.ID, e.Lease.TTL, e.Lease.RemainingSeconds,
			int64(e.What))
	}
	for _, x := range eff.Sessions {
		s.sessions = hashStrings(s.sessions, fmt.Sprintf("%T %v", x, x))
	}
	for _, cc := range eff.Conf {
		s.conf = hashStrings(s.conf, string(marshalConf(cc)))
	}
}

func (s *effectHashes) change(c *wire.Change) {
	if c.Many != nil {
		for one := range c.Many.Changes {
			s.change(&one)
		}
		return
	}
	s.changes = hashStrings(hashInts(s.changes, c.Rev.Main, c.Rev.Sub), string(c.KV))
	// The observers check the previous value itself.
	s.changes = hashInts(s.changes, int64(len(c.Prev.Fields().Value)+c.PrevEvicted))
}

func hashEvent(h uint64, e *v2tree.Event) uint64 {
	h = hashInts(h, int64(e.Action), int64(e.Index))
	if e.Refresh {
		h = hashInts(h, 1)
	}
	for _, n := range []*v2tree.Node{e.Node, e.Prev} {
		if n != nil {
			h = hashInts(hashStrings(h, n.Path, n.Value), int64(n.Created), int64(n.Modified),
				n.Expires)
		}
	}
	return h
}

func (s *effectHashes) result(r *machine.Result) {
	h := hashInts(s.results, int64(r.ID), int64(r.Kind), r.Rev, int64(r.Term), r.Deleted,
		r.Lease.ID,
		r.Lease.TTL, r.CompactRev)
	if r.Err != nil {
		h = hashStrings(h, r.Err.Error())
	}
	if r.Txn != nil {
		h = hashStrings(h, fmt.Sprint(r.Txn.Succeeded))
		for _, op := range r.Txn.Ops {
			h = hashRecords(hashRecords(hashInts(h, op.Rev, op.Deleted), op.Range), op.PrevKVs)
		}
	}
	h = hashInts(hashStrings(h, r.Token), int64(r.AuthRevision))
	if r.Event != nil {
		h = hashEvent(h, r.Event)
	}
	s.results = hashRecords(hashStrings(h, string(r.Prev)), r.PrevKVs)
}

func hashRecords(h uint64, r *mvcc.Result) uint64 {
	for _, kv := range r.Records() {
		h = hashStrings(h, string(kv))
	}
	return h
}

// finishedCompact is a key in the database. Its value differs between members, because each member
// compacts at its own pace.
var finishedCompact = "finishedCompactRev"

// besideEtcd is the key that machine.ReceivedFromEtcd sets.
const besideEtcd = "\xffe"

// stateHash returns a hash of a member's state that does not depend on the progress of compactions.
func stateHash(eng engine.Engine, v *machine.View, without ...string) uint64 {
	e := eng.View()
	defer e.Release()
	h := uint64(14695981039346656037)
	for _, s := range engine.Spaces[1:] {
		must(e.Scan(s, nil, nil, func(k, value []byte) bool {
			if string(k) != finishedCompact && !slices.Contains(without, string(k)) {
				h = hashStrings(h, string(k), string(value))
			}
			return true
		}))
	}
	// Hash the quotas and their usage.
	for r := range v.Limits.All() {
		h = hashInts(hashStrings(h, string(r.Append(nil))), int64(v.KV.Count(r.Range())),
			v.KV.Bytes(r.Range()))
	}
	// Hash the live keys, the keys that were live at the compacted revision, and every later
	// record. HashKV does not fit: if no key is live, its result depends on the progress of the
	// compaction, as in etcd.
	compacted := max(v.KV.CompactRev(), 0)
	for _, rev := range []int64{0, compacted} {
		if rev == 0 || rev < v.KV.Rev() {
			r, err := v.KV.Range(&wire.RangeRequest{Key: allKeys, End: allKeys, Revision: rev})
			must(err)
			for _, kv := range r.KVs {
				h = hashStrings(h, string(kv))
			}
		}
	}
	must(e.Scan(engine.Key, binary.BigEndian.AppendUint64(nil, uint64(compacted+1)), nil,
		func(k, value []byte) bool {
			h = hashStrings(h, string(k), string(value))
			return true
		}))
	return hashInts(h, v.KV.Rev(), v.KV.CompactRev())
}

var allKeys = []byte{0}

// dump returns the content of an engine as text.
func dump(e engine.Engine) string {
	var b strings.Builder
	for _, s := range engine.Spaces {
		must(e.Scan(s, nil, nil, func(k, v []byte) bool {
			fmt.Fprintf(&b, "%v %q %q\n", s.Bucket(), k, v)
			return true
		}))
	}
	return b.String()
}

// difference returns the first line in which the dumps of two engines differ.
func difference(a, b engine.Engine) string {
	x, y := strings.Split(dump(a), "\n"), strings.Split(dump(b), "\n")
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return fmt.Sprintf("%s / %s", x[i], y[i])
		}
	}
	return fmt.Sprintf("%d lines, want %d", len(x), len(y))
}

func compactAll(m *machine.Machine) {
	for {
		if _, _, due := m.Compaction(); !due {
			return
		}
		_, _, err := m.CompactStep(100)
		must(err)
	}
}

// recordOf returns the newest record of a key, or "".
func recordOf(v *machine.View, key string) wire.KV {
	kv, err := v.KV.Load(v.KV.Get(key))
	must(err)
	return kv
}
