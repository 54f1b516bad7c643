package snapshot

import (
	"encoding/binary"
	"fmt"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// ErrGap is the ErrDamaged of a file that lacks records.
var ErrGap = fmt.Errorf("%w", ErrDamaged)

// GapFinder looks for missing records. A server writes a record for each revision, and only a
// compaction removes one. A copy of a running etcd's file can lack many, although its tree is
// sound: bbolt reuses pages while the copy is made.
type GapFinder struct {
	main int64 // of the last record
	sub  int64
	// The newest gap. If a compaction explains it, that explains all others, too.
	first int64
	last  int64
}

// Add takes the next pair of the bucket of keys.
func (g *GapFinder) Add(key, value []byte) {
	if len(key) < revisionSize {
		return
	}
	main, sub := int64(binary.BigEndian.Uint64(key)), int64(binary.BigEndian.Uint64(key[9:]))
	switch {
	case len(value) == 0: // a restore has raised the revision, and compacted all before it
		g.first, g.last = 0, 0
	case sub > 0 && (main != g.main || sub != g.sub+1):
		g.first, g.last = min(g.main+1, main), main
	case main-1 > g.main:
		g.first, g.last = g.main+1, main-1
	}
	g.main, g.sub = main, sub
}

// Compacted returns the oldest revision whose keys the file has. It also counts a compaction that
// has only begun: some of its records are gone.
func (f *File) Compacted() (int64, error) {
	oldest := int64(1)
	err := f.Each(engine.Meta.Bucket(), func(name, value []byte) error {
		if string(name) != "scheduledCompactRev" && string(name) != "finishedCompactRev" {
			return nil
		}
		if len(value) < revisionSize || value[8] != '_' {
			return fmt.Errorf("%s: %w: %s is no revision", f.path, ErrDamaged, name)
		}
		oldest = max(oldest, int64(binary.BigEndian.Uint64(value)))
		return nil
	})
	return oldest, err
}

// CheckGaps returns ErrGap if records after the compaction are missing. The finder must have
// seen all records. A right checksum proves that the server itself had the gap. No better backup of
// that server can exist, so the result is only a warning.
func (f *File) CheckGaps(g GapFinder) (warning string, _ error) {
	compacted, err := f.Compacted()
	if err != nil || g.last <= compacted {
		return "", err
	}
	gap := fmt.Sprintf("changes of rev:%d to rev:%d are missing", max(g.first, compacted+1), g.last)
	if f.CheckSum() == nil {
		return "Warning: " + gap + ". The checksum is right, so the server had lost them " +
			"before it wrote this file.", nil
	}
	return "", fmt.Errorf("%s: %w: %s, as in a copy from a running etcd. Stop etcd before a copy, "+
		"or use `etcdctl snapshot save`", f.path, ErrGap, gap)
}
