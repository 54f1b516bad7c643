package host

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/notes"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestNotesWaitForTheEndOfTheUpgrade(t *testing.T) {
	m, err := machine.Open(machine.Config{}, mem.New())
	require.NoError(t, err)
	r, err := replica.New(replica.Config{ID: 1, View: m.View(),
		Notes:    notes.Notes{RaisedNoSpace: true},
		Settings: replica.Settings{Raft: replica.Raft{Tick: time.Second, ElectionTicks: 10}}})
	require.NoError(t, err)
	h := &Host{shared: r.Shared(), life: newLifecycle()}
	defer h.life.cancel()
	h.files = newFileChecker(h, h.life, &h.cfg)
	h.state.Store(m)
	h.cfg.Logger = slog.New(slog.DiscardHandler)
	saves, failure := 0, errors.New("the disk is full")
	h.cfg.Notebook.Save = func(notes.Notes) error {
		saves++
		return failure
	}
	h.saveNotes()
	require.Zero(t, saves, "the previous release may come back")

	finish := wire.Command{ID: 1, Kind: wire.KindRange, Body: machine.RaiseLevel(history.Upgraded)}
	require.NoError(t, m.Replay([]*raftpb.Entry{{Index: new(uint64(1)), Term: new(uint64(1)),
		Data: wire.AppendCommand(nil, &finish)}}))
	h.saveNotes()
	failure = nil
	h.saveNotes()
	h.saveNotes()
	require.Equal(t, 2, saves, "a failure is repeated, and a success is not")
}
