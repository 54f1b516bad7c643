package roster

import (
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

const (
	// AliveSuffix makes the key that exists while the process of an instance renews its lease.
	AliveSuffix = "/alive"
	// StateName stands for the address in the key of the State. No address is without a colon.
	StateName = "rollout"
)

// Prefix returns that of the records of a service. The address of an instance follows it.
func Prefix(service string) string { return keylayout.RecordRoot + service + "/" }

// StateKey returns the key of the State of a service.
func StateKey(service string) string { return Prefix(service) + StateName }

// ParseKey returns the instance to which a key belongs, and whether it is the key with AliveSuffix.
func ParseKey(key string) (service, address string, alive, ok bool) {
	key, ok = strings.CutPrefix(key, keylayout.RecordRoot)
	key, alive = strings.CutSuffix(key, AliveSuffix)
	i := strings.LastIndexByte(key, '/')
	if !ok || i < 0 {
		return "", "", false, false
	}
	return key[:i], key[i+1:], alive, true
}

// Reader makes rosters from the keys of one service. It ignores all other keys.
type Reader struct {
	Service string
	stored  Stored
	entries []*Entry        // in the order of their addresses
	alive   map[string]bool // by address
}

// Put takes a key that is new, or was written.
func (r *Reader) Put(kv *mvccpb.KeyValue) { r.change(string(kv.Key), kv) }

// Delete takes a key that is gone.
func (r *Reader) Delete(key string) { r.change(key, nil) }

func (r *Reader) change(key string, kv *mvccpb.KeyValue) {
	service, address, isAlive, ok := ParseKey(key)
	switch {
	case !ok || service != r.Service:
	case isAlive:
		r.setAlive(address, kv != nil)
	case address != StateName:
		r.setRecord(address, kv)
	case kv == nil:
		r.stored = Stored{}
	default:
		r.stored = Stored{Modified: kv.ModRevision, Lease: kv.Lease}
		r.stored.State, r.stored.Unreadable = DecodeState(kv.Value)
	}
}

func (r *Reader) setAlive(address string, alive bool) {
	if r.alive == nil {
		r.alive = map[string]bool{}
	}
	if alive {
		r.alive[address] = true
	} else {
		delete(r.alive, address)
	}
	if i, found := search(r.entries, address); found {
		e := *r.entries[i] // earlier rosters keep the old one
		e.Alive, r.entries[i] = alive, &e
	}
}

func (r *Reader) setRecord(address string, kv *mvccpb.KeyValue) {
	i, found := search(r.entries, address)
	if kv == nil {
		if found {
			r.entries = slices.Delete(r.entries, i, i+1)
		}
		return
	}
	e := &Entry{Address: address, Alive: r.alive[address], Created: kv.CreateRevision,
		Modified: kv.ModRevision}
	e.Record, e.Unreadable = Decode(kv.Value)
	if found {
		r.entries[i] = e
	} else {
		r.entries = slices.Insert(r.entries, i, e)
	}
}

// IsEmpty reports whether the service has no key.
func (r *Reader) IsEmpty() bool {
	return len(r.entries) == 0 && len(r.alive) == 0 && r.stored.Modified == 0
}

// Roster returns the service as it is now.
func (r *Reader) Roster(at follow.Position) *Roster {
	return newRoster(at, r.stored, slices.Clone(r.entries))
}

func search(entries []*Entry, address string) (i int, found bool) {
	return slices.BinarySearchFunc(entries, address, func(e *Entry, address string) int {
		return strings.Compare(e.Address, address)
	})
}
