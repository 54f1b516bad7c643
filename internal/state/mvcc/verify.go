package mvcc

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Verified is the result of Verify.
type Verified struct {
	Records    int
	Tombstones int
	Keys       int // live keys
	Rev        int64
	CompactRev int64
	Leased     map[int64]int // number of live keys of each lease
}

// chain is the state of a live key after the records read so far.
type chain struct {
	create  int64
	version int64
	lease   int64
}

// digest stands for a key. It needs much less memory than the usual key.
type digest [16]byte

func digestOf(key string) digest {
	sum := sha256.Sum256(wire.StringBytes(key))
	return digest(sum[:])
}

// Verify reads every record and checks that it fits the previous record of the same key. It calls
// fault for each fault and continues. The returned error means that the database cannot be read.
func Verify(eng engine.Engine, fault func(error)) (*Verified, error) {
	v := &Verified{Rev: 1, CompactRev: -1, Leased: map[int64]int{}}
	for _, m := range [][]byte{metaFinishedCompact, metaScheduledCompact} {
		b, ok, err := eng.Get(engine.Meta, m)
		if err != nil {
			return v, err
		}
		if !ok {
			continue
		}
		r, _, err := wire.ParseRevKey(b)
		if err != nil {
			fault(fmt.Errorf("meta %s: %w", m, err))
			continue
		}
		v.CompactRev = max(v.CompactRev, r.Main)
	}
	chains := map[digest]chain{}
	last := []byte(nil)
	err := eng.Scan(engine.Key, nil, nil, func(k, val []byte) bool {
		if bytes.Compare(k, last) <= 0 && last != nil {
			fault(fmt.Errorf("record %x does not follow %x", k, last))
		}
		last = append(last[:0], k...)
		rev, dead, err := wire.ParseRevKey(k)
		if err != nil {
			fault(fmt.Errorf("record %x: %w", k, err))
			return true
		}
		v.Records++
		v.Rev = max(v.Rev, rev.Main)
		if len(val) == 0 { // etcdutl writes an empty record to raise the revision
			return true
		}
		kv, err := wire.ParseKV(val)
		if err != nil {
			fault(fmt.Errorf("record at revision %d.%d: %w", rev.Main, rev.Sub, err))
			return true
		}
		key := digestOf(kv.Key())
		c, live := chains[key]
		if dead {
			v.Tombstones++
			if !live && rev.Main > v.CompactRev {
				fault(fmt.Errorf("key %q is deleted at revision %d.%d, but is not there before",
					kv.Key(), rev.Main, rev.Sub))
			}
			delete(chains, key)
		} else {
			f := kv.Fields()
			switch {
			case f.ModRevision != rev.Main:
				fault(fmt.Errorf("record at revision %d.%d says that its revision is %d", rev.Main,
					rev.Sub, f.ModRevision))
			case live && (f.CreateRevision != c.create || f.Version != c.version+1) &&
				rev.Main > v.CompactRev:
				fault(fmt.Errorf("key %q at revision %d.%d has version %d, created at %d; before it were version %d and %d", f.Key, rev.Main, rev.Sub, f.Version,
					f.CreateRevision, c.version, c.create))
			case !live && f.Version == 1 && f.CreateRevision != rev.Main:
				fault(fmt.Errorf("key %q at revision %d.%d is new, but says that it was created at %d", f.Key, rev.Main, rev.Sub, f.CreateRevision))
			case !live && f.Version != 1 && rev.Main > v.CompactRev &&
				f.CreateRevision > v.CompactRev:
				fault(fmt.Errorf("key %q at revision %d.%d has version %d, but no earlier ones are there", f.Key, rev.Main, rev.Sub, f.Version))
			}
			chains[key] = chain{f.CreateRevision, f.Version, f.LeaseID}
		}
		return true
	})
	for _, c := range chains { // only counts, so the order of the map does not matter
		if c.lease != 0 {
			v.Leased[c.lease]++
		}
	}
	v.Keys = len(chains)
	return v, err
}
