// Package misread makes one member skip or alter an entry of the log, which itself stays sound.
package misread

import (
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Key is the only key whose puts go wrong.
const Key = "misread"

// Kind is what goes wrong.
type Kind string

// The kinds.
const (
	Skips  Kind = "skips"
	Alters Kind = "alters"
)

// Fault belongs to one member. The zero value changes nothing.
type Fault struct{ next atomic.Pointer[Kind] }

// Arm makes the next put of Key go wrong.
func (f *Fault) Arm(kind Kind) { f.next.Store(&kind) }

// Read is machine.Config.Misread.
func (f *Fault) Read(command []byte) []byte {
	kind := f.next.Load()
	if kind == nil {
		return command
	}
	c, err := wire.ParseCommand(command)
	put := new(pb.PutRequest)
	if err != nil || c.Kind != wire.KindPut || proto.Unmarshal(c.Body, put) != nil ||
		string(put.Key) != Key {
		return command
	}
	f.next.Store(nil)

	if *kind == Skips {
		put.Lease = 1 // there is no such lease, so the put changes nothing
	} else {
		put.Value[0]++
	}
	c.Body, _ = proto.Marshal(put) // it has no text that could be invalid
	return wire.AppendCommand(nil, &c)
}
