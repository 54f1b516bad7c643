package follow

import (
	"hash/maphash"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// stamp is what a follower has to know of each key, also with Config.ChangesOnly.
type stamp struct {
	revision int64 // of the last write
	bytes    int64
	sum      uint64 // of the value and the lease. Another history may repeat the revision
}

var stampSeed = maphash.MakeSeed()

func stampOf(kv *mvccpb.KeyValue) stamp {
	return stamp{kv.ModRevision, sizeOf(kv), maphash.Bytes(stampSeed, kv.Value) ^ uint64(kv.Lease)}
}

func sizeOf(kv *mvccpb.KeyValue) int64 { return int64(len(kv.Key) + len(kv.Value)) }

// part is the copy of one range.
type part struct {
	Range
	known map[string]stamp
	bytes int64 // of all stamps
	total int64 // the keys that the cluster has in the range, also those of Config.Skip

	kvs      []*mvccpb.KeyValue          // sorted. Users keep the slice, so it never changes
	unmerged map[string]*mvccpb.KeyValue // changes that kvs lacks; nil for a deleted key

	watch *watch // nil without one
}

// sizeAfter returns the size that the part would have after some changes.
func (p *part) sizeAfter(cfg Config, changes []Change) (keys, bytes int64) {
	keys, bytes = int64(len(p.known)), p.bytes
	counted := map[string]bool{}
	for _, c := range slices.Backward(changes) { // the last change of a key counts
		if counted[string(c.KV.Key)] {
			continue
		}
		counted[string(c.KV.Key)] = true
		if old, had := p.known[string(c.KV.Key)]; had {
			keys, bytes = keys-1, bytes-old.bytes
		}
		if cfg.keeps(c) {
			keys, bytes = keys+1, bytes+sizeOf(c.KV)
		}
	}
	return keys, bytes
}

// totalAfter returns the total after the next changes of a watch.
func (p *part) totalAfter(changes []Change) int64 {
	total := p.total
	for _, c := range changes {
		if c.Kind == Deleted {
			total--
		} else if c.KV.Version == 1 {
			total++
		}
	}
	return total
}

func (p *part) equal(other *part) bool {
	return p.total == other.total && maps.Equal(p.known, other.known)
}

func (p *part) apply(c Change, keepValue bool) {
	key := string(c.KV.Key)
	p.bytes -= p.known[key].bytes
	if c.Kind == Put {
		p.known[key] = stampOf(c.KV)
		p.bytes += p.known[key].bytes
	} else {
		delete(p.known, key)
	}
	if !keepValue {
		return
	}

	if p.unmerged == nil {
		p.unmerged = map[string]*mvccpb.KeyValue{}
	}
	p.unmerged[key] = nil
	if c.Kind == Put {
		// The events of a response share one block of memory, which a single key would keep.
		p.unmerged[key] = &mvccpb.KeyValue{Key: []byte(key), Value: slices.Clone(c.KV.Value),
			CreateRevision: c.KV.CreateRevision, ModRevision: c.KV.ModRevision,
			Version: c.KV.Version, Lease: c.KV.Lease}
	}
	if len(p.unmerged) > 2*len(p.known) { // deleted keys must not pile up if nobody calls Keys
		p.sorted()
	}
}

// sorted merges the changes only when somebody needs the keys, because that costs a pass over all.
func (p *part) sorted() []*mvccpb.KeyValue {
	if len(p.unmerged) == 0 {
		return p.kvs
	}
	rest := p.kvs
	merged := make([]*mvccpb.KeyValue, 0, len(p.known))
	for _, key := range slices.Sorted(maps.Keys(p.unmerged)) {
		i := position(rest, key)
		merged, rest = append(merged, rest[:i]...), rest[i:]
		if len(rest) > 0 && string(rest[0].Key) == key {
			rest = rest[1:]
		}
		if kv := p.unmerged[key]; kv != nil {
			merged = append(merged, kv)
		}
	}
	p.kvs, p.unmerged = append(merged, rest...), nil
	return p.kvs
}
