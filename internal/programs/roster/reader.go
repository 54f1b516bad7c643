package roster

import (
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// AliveSuffix makes the key that exists while the process of an instance renews its short lease.
const AliveSuffix = "/alive"

// Prefix returns that of the records of a service. The address of an instance follows it.
func Prefix(service string) string { return keylayout.RecordRoot + service + "/" }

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
	entries []*Entry        // in the order of their addresses
	alive   map[string]bool // by address
}

// Put takes a key that is new, or was written.
func (r *Reader) Put(key, value []byte) { r.change(string(key), value, true) }

// Delete takes a key that is gone.
func (r *Reader) Delete(key []byte) { r.change(string(key), nil, false) }

func (r *Reader) change(key string, value []byte, exists bool) {
	service, address, isAlive, ok := ParseKey(key)
	if !ok || service != r.Service {
		return
	}
	if r.alive == nil {
		r.alive = map[string]bool{}
	}
	if isAlive && exists {
		r.alive[address] = true
	} else if isAlive {
		delete(r.alive, address)
	}

	i, found := search(r.entries, address)
	e := Entry{Address: address, Alive: r.alive[address]} // earlier rosters keep the old one
	switch {
	case isAlive && found:
		e.Record, e.Unreadable = r.entries[i].Record, r.entries[i].Unreadable
		r.entries[i] = &e
	case isAlive:
	case exists:
		e.Record, e.Unreadable = Decode(value)
		if !found {
			r.entries = slices.Insert(r.entries, i, nil)
		}
		r.entries[i] = &e
	case found:
		r.entries = slices.Delete(r.entries, i, i+1)
	}
}

// Roster returns the instances as they are now.
func (r *Reader) Roster(revision int64) *Roster { return New(revision, slices.Clone(r.entries)) }

func search(entries []*Entry, address string) (i int, found bool) {
	return slices.BinarySearchFunc(entries, address, func(e *Entry, address string) int {
		return strings.Compare(e.Address, address)
	})
}
