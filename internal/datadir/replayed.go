package datadir

import (
	"context"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

const (
	// ResumeFile may be written by a Replay, into its directory. While it exists, the database
	// outlasts an error or a crash.
	ResumeFile = layout.ResumeFile
	// ResumeBase is a snapshot beside a ResumeFile. It takes the place of the database: the next
	// Replay gets an empty one.
	ResumeBase = "standby.base"
	// archiveJournal is the file in which a member keeps notes for its archive.
	archiveJournal = "archive.jsonl"
)

// ArchiveJournalPath returns where the member keeps notes for its archive.
func (d Scanned) ArchiveJournalPath() string { return filepath.Join(d.Home, archiveJournal) }

// clearUnfinished deletes what an earlier run has left, except the copy of a standby.
func (r *restore) clearUnfinished() error {
	dir := r.dir.Staging.Path
	hasBase, err := layout.Exists(r.fs, filepath.Join(dir, ResumeBase))
	switch {
	case err != nil:
		return err
	case !r.dir.HasStandby:
		return removeAllBut(r.fs, dir, restoreLock)
	case r.Resume && hasBase:
		return removeAllBut(r.fs, dir, restoreLock, ResumeFile, ResumeBase)
	case r.Resume:
		return removeAllBut(r.fs, dir, restoreLock, ResumeFile, layout.FirstDatabase)
	}
	return r.dir.RefuseStandby()
}

// Replay is a source of a restore that fills the empty database itself. It may keep temporary files
// in dir until it returns.
type Replay func(ctx context.Context, dir string, eng engine.Engine) (Replayed, error)

// Replayed is the result of a Replay. Its fields replace those of the Restoration, because
// they may depend on where the replay ends.
type Replayed struct {
	Machine *machine.Machine
	Cluster cluster.ID
	Raise   machine.Raise
	Source  string
	// Promoted says that an operator has chosen these very data, so they are no offer.
	Promoted bool
}

func (r *restore) fromReplay(ctx context.Context) error {
	if err := r.begin(); err != nil {
		return err
	}
	return r.write(func(eng engine.Engine) error {
		got, err := r.Replay(ctx, r.dir.Staging.Path, eng)
		if err != nil {
			return err
		}
		r.Cluster, r.Raise, r.Source = got.Cluster, got.Raise, got.Source
		r.Offer = r.Offer && !got.Promoted
		r.result = &Restored{Keys: got.Machine.View().KV.Keys()}
		return r.giveToCluster(got.Machine)
	})
}
