package sim

import (
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/watch"
)

// Sabotage adds defects on purpose, so that a test can show that the checks find them. A defect of
// a member is a switch in the package that ships. Live runs add host.Sabotage.
type Sabotage struct {
	Replica replica.Sabotage
	Write   replica.WriteSabotage
	Machine machine.Sabotage
	Datadir datadir.Sabotage
	WAL     wal.Sabotage
	Watch   watch.Sabotage
	Joiner  bootstrap.Sabotage

	// LyingDisk is a defect of the environment: the disk of a database confirms flushes and stores
	// nothing.
	LyingDisk bool

	// BackupAsBase replays the log on a base that lacks the request IDs, as a backup does.
	BackupAsBase bool

	// Blind turns off the check of what a disk holds after a crash, so that other checks have to
	// find the defect.
	Blind bool
}

// lyingEngine does not flush.
type lyingEngine struct{ *mem.Engine }

// Flush implements engine.Engine.
func (lyingEngine) Flush() error { return nil }
