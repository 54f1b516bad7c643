package datadir

import (
	"context"
	"errors"
	"io"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
)

// Stores makes the databases of a member. One is in use; a snapshot from another member becomes the
// next. Databases implements it.
type Stores interface {
	// Receive makes a database of the file that r holds and opens it. It is durable, but not in
	// use.
	Receive(ctx context.Context, index uint64, r io.Reader) (*machine.Machine, error)
	// Use makes the next start open the database of a machine that Receive has returned.
	Use(*machine.Machine) error
	// Remove closes a database that is not in use, and deletes it. It waits for its readers.
	Remove(*machine.Machine) error
}

// ReceiveSnapshot makes a database of both parts of a snapshot: the data in raft's message, and the
// file that r holds. After an error it leaves nothing behind.
func ReceiveSnapshot(
	ctx context.Context, s Stores, snap *raftpb.Snapshot, r io.Reader,
) (*machine.Machine, error) {
	m, err := s.Receive(ctx, snap.GetMetadata().GetIndex(), r)
	if err != nil {
		return nil, err
	}
	if err := m.Complete(snap.GetData()); err != nil {
		return nil, errors.Join(err, s.Remove(m))
	}
	return m, nil
}
