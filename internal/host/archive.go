package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// This file has what the archive and the local history need of a member.

// LocalHistory keeps changes beyond compaction.
type LocalHistory interface {
	// Holds reports whether a compaction should wait before it removes records.
	Holds(revision int64) bool
	// Forget is called before a heal replaces the data, and resume after the heal.
	Forget() (resume func())
}

func (h *Host) holdsCompaction(revision int64) bool {
	return h.cfg.LocalHistory != nil && h.cfg.LocalHistory.Holds(revision) || h.hub.Holds(revision)
}

// CatchUp is Read for the member's own work. Long work does not pause for it, as it does for
// clients.
func (h *Host) CatchUp(ctx context.Context) error {
	if h.shared.CanReadLocally() {
		return nil
	}
	if h.Leader() == 0 {
		return wire.ErrNoLeader
	}
	t := h.ticket()
	t.Background = true
	_, err := h.requestWith(ctx, t, (*replica.Replica).Read)
	return err
}

// Entries implements archive.Member.
func (h *Host) Entries(
	ctx context.Context, first, last uint64, maxBytes int,
) ([]*raftpb.Entry, error) {
	// The database of a heal can be ahead of the log, whose end may not be committed then.
	v := h.View()
	if term, err := h.log.wal.Term(v.Applied); err != nil || term != v.Term {
		return nil, fmt.Errorf("host: the log does not have the applied entry %d", v.Applied)
	}
	if err := h.log.wal.IndexOld(ctx, first); err != nil {
		return nil, err
	}
	entries, err := h.log.wal.Entries(first, last, maxBytes)
	if _, damaged := errors.AsType[*wal.CorruptError](err); damaged || vfs.IsNotExist(err) ||
		errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: %w", wal.ErrGone, err)
	}
	return entries, err
}

// WriteState implements archive.Member. A member with the CORRUPT alarm refuses, even if no other
// member is better: retention would replace the good bases.
func (h *Host) WriteState(ctx context.Context, begin func(*machine.View), w io.Writer) error {
	alarm := machine.Alarm{Member: h.cfg.MemberID, Type: pb.AlarmType_CORRUPT}
	if slices.Contains(h.View().Alarms, alarm) {
		return wire.ErrCorrupt
	}
	return h.writeState(ctx, begin, w, false)
}
