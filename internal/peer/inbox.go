package peer

import (
	"context"
	"encoding/binary"

	"go.etcd.io/raft/v3/raftpb"
)

// Inbox lets the goroutine that reads a stream finish the work for its messages. That is cheaper
// than to wake another one.
type Inbox interface {
	// Add is Raft.Process, but it wakes nobody. The reader calls Work before it waits for more.
	Add(ctx context.Context, m *raftpb.Message) error
	// Work does the work for the added messages, and may wait for a disk. entries tells that the
	// caller reads the stream of log entries. If the work takes long, another goroutine calls
	// relieve once, before Work returns. relieve starts a goroutine that reads on, and does not
	// wait. Work then returns true, and its caller must leave the stream alone.
	Work(entries bool, relieve func()) (relieved bool)
}

// passingInbox leaves all work to Raft.Process.
type passingInbox struct{ Raft }

func (in passingInbox) Add(ctx context.Context, m *raftpb.Message) error {
	return in.Process(ctx, m)
}

func (passingInbox) Work(bool, func()) (relieved bool) { return false }

// hasFrame reports whether a whole frame has arrived, so that next does not wait.
func (f *frameReader) hasFrame() bool {
	b, _ := f.r.Peek(f.r.Buffered())
	parts, tail := uint64(1), 0 // each part has a length in front
	switch {
	case len(b) == 0:
		return false
	case f.kind == streamMessage:
	case b[0] == frameMessage:
		b = b[1:]
	case b[0] != frameEntries:
		return true // a heartbeat, or an error
	case len(b) < 1+8:
		return false
	default:
		parts, tail, b = binary.BigEndian.Uint64(b[1:]), 8, b[1+8:]
	}
	for range parts {
		if len(b) < 8 || binary.BigEndian.Uint64(b) > uint64(len(b)-8) {
			return false
		}
		b = b[8+binary.BigEndian.Uint64(b):]
	}
	return len(b) >= tail
}
