package datadir

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

const (
	// ResumeFile may be written by a Replay, into its directory. While it exists, the database
	// outlasts an error or a crash.
	ResumeFile = "standby.json"
	// ResumeBase is a snapshot beside a ResumeFile. It takes the place of the database: the next
	// Replay gets an empty one.
	ResumeBase = "standby.base"
	// archiveJournal is the file in which a member keeps notes for its archive.
	archiveJournal = "archive.jsonl"
)

// ArchiveJournalPath returns where the member keeps notes for its archive.
func (d Dir) ArchiveJournalPath() string { return filepath.Join(d.member(), archiveJournal) }

// HasStandby reports whether the directory has the copy of a standby.
func (d Dir) HasStandby() bool {
	return exists(d.fs(), filepath.Join(d.unfinished(), ResumeFile)) &&
		(!d.HasMember() || d.HasOffer())
}

// checkNoStandby refuses to use a directory with the copy of a standby for anything else. After a
// loss of production and its archive, no other copy exists.
func (d Dir) checkNoStandby() error {
	if !d.HasStandby() {
		return nil
	}
	return fmt.Errorf("cairn: %s has the copy of a standby, which may be the last copy of the "+
		"data. To make a member of it, run the standby's \"cairn restore --follow\" again, with "+
		"--finish. For anything else, name another directory", d.Path)
}

// clearUnfinished deletes what an earlier run has left, except the copy of a standby.
func (r *restore) clearUnfinished() error {
	dir := r.dir.unfinished()
	switch {
	case !r.dir.HasStandby():
		return removeAllBut(r.fs, dir, restoreLock)
	case r.Resume && exists(r.fs, filepath.Join(dir, ResumeBase)):
		return removeAllBut(r.fs, dir, restoreLock, ResumeFile, ResumeBase)
	case r.Resume:
		return removeAllBut(r.fs, dir, restoreLock, ResumeFile, firstDatabase)
	}
	return r.dir.checkNoStandby()
}

// Replay is a source of a restore that fills the empty database itself. It may keep temporary files
// in dir until it returns.
type Replay func(ctx context.Context, dir string, eng engine.Engine) (Replayed, error)

// Replayed is the result of a Replay. Its fields replace those of the Restoration, because
// they may depend on where the replay ends.
type Replayed struct {
	Machine *machine.Machine
	Cluster cluster.ID
	Raise   uint64
	Source  string
	// Promoted says that an operator has chosen these very data, so they are no offer.
	Promoted bool
}

func (r *restore) fromReplay(ctx context.Context) error {
	if err := r.begin(); err != nil {
		return err
	}
	return r.write(func(eng engine.Engine) error {
		got, err := r.Replay(ctx, r.dir.unfinished(), eng)
		if err != nil {
			return err
		}
		r.Cluster, r.Raise, r.Source = got.Cluster, got.Raise, got.Source
		r.Offer = r.Offer && !got.Promoted
		r.result = &Restored{Keys: got.Machine.View().KV.Keys()}
		return r.giveToCluster(got.Machine)
	})
}
