package sim

import (
	"bytes"
	"context"
	"slices"
	"time"

	pvfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// baseOf returns a base of the archive.
func baseOf(eng engine.Engine) []byte {
	var base bytes.Buffer
	records := eng.View()
	defer records.Release()
	must(snapshot.WriteState(context.Background(), &base, records, snapshot.Form{}))
	return base.Bytes()
}

// checkArchive checks that a base and the log behind it give a state, bucket by bucket.
func (s *system) checkArchive(base []byte, want engine.Engine) {
	fs, eng := pvfs.NewMem(), mem.New()
	must(vfs.WriteFile(fs, "base", base))
	file, err := snapshot.OpenFile(fs, "base")
	must(err)
	must(file.Load(context.Background(), eng, func(space engine.Space, _, _ []byte) bool {
		return space != engine.Requests || !s.sabotage.BackupAsBase
	}))
	must(file.Close())
	m, err := machine.Open(s.machineConfig(), eng)
	must(err)
	from := m.Applied()
	for entries := range slices.Chunk(s.truth.entries()[from:], 100) {
		must(archive.Replay(m, entries, time.Time{}, nil))
	}
	if dump(eng) != dump(want) {
		fail("archive", "the base at index %d and the log give another state: %s", from,
			difference(eng, want))
	}
}
