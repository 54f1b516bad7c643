package archivecmd

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// IsArchive reports whether the source of a restore is an archive.
func IsArchive(source string) bool {
	url, _ := archive.SplitURL(source)
	files, _ := os.ReadDir(url)
	return strings.Contains(url, "://") || slices.ContainsFunc(files, func(f os.DirEntry) bool {
		return f.IsDir() && archive.IsTimeline(f.Name())
	})
}

// Restore is the part of "cairn restore" that reads an archive.
type Restore struct {
	Flags
	At     archive.At
	Follow bool
	// Bump is added to the revision. If it is nil, Run sets it, so that no revision comes twice.
	Bump   *uint64
	Stderr io.Writer

	// Run sets these to what it has restored.
	TimelineURL string
	Moment      archive.Moment
}

// Run makes a data directory, as dir.Restore does.
func (r *Restore) Run(
	ctx context.Context, dir datadir.Dir, to datadir.Restoration,
) (*datadir.Restored, error) {
	a, err := r.Open()
	if err != nil {
		return nil, err
	}
	t, err := a.Find(ctx, r.At)
	if err != nil {
		return nil, err
	}
	to.Replay = func(ctx context.Context, dir string, eng engine.Engine) (datadir.Replayed, error) {
		options, end := ReaderOptions(r.Stderr)
		options.Dir, options.Engine = dir, eng
		reader, err := a.Open(ctx, t, r.At, options)
		if end(); err != nil {
			return datadir.Replayed{}, err
		}
		revision := t.NewRevision
		if r.Follow {
			revision, err = r.follow(ctx, reader)
		}
		if err = errors.Join(err, reader.Close()); err != nil {
			return datadir.Replayed{}, err
		}
		if r.TimelineURL, r.Moment = a.URLOf(t.Name), reader.Moment(); r.Bump == nil {
			r.Bump = new(uint64(revision - r.Moment.Revision))
		}
		// Members that were restored to different states must not form a cluster.
		id := sha256.Sum256(fmt.Appendln(nil, to.Cluster, t.Name, r.Moment.Index, *r.Bump))
		return datadir.Replayed{Machine: reader.Machine(), Raise: *r.Bump,
			Cluster: cluster.ID(binary.BigEndian.Uint64(id[:]))}, nil
	}
	for {
		done, err := dir.Restore(ctx, to)
		moved, ok := errors.AsType[*archive.MovedError](err)
		if !ok {
			return done, err
		}
		_, _ = fmt.Fprintln(r.Stderr, "beginning again:", moved)
		t = moved.To
	}
}

func (r *Restore) follow(ctx context.Context, reader *archive.Reader) (revision int64, _ error) {
	line := NewStatusLine(r.Stderr, time.Minute)
	defer line.Clear()
	line.last = time.Time{} // the first line tells that the standby is ready
	return reader.Follow(ctx, func(m archive.Moment) {
		line.Set("following: revision %s, %.1f s behind", humanize.Comma(m.Revision),
			max(time.Since(m.Time), 0).Seconds())
	})
}
