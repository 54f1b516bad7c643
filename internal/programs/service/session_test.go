package service

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
)

// The end of the driver closes the client. A follower can see that before its own context ends.
func TestTheEndOfTheDriverIsNotToldAsAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDriver(t.Context(), Config{Say: func(_, text string) { t.Error(text) }})
		d.close()
		d.followSettings(t.Context(), func(yield func(source.Reading, error) bool) {
			yield(source.Reading{}, client.ErrWatcherClosed)
		})
	})
}

// A stop takes time and needs the cluster, so its failures are news.
func TestTheDriverStillSpeaksDuringAStop(t *testing.T) {
	var said []string
	ctx, stop := context.WithCancel(t.Context())
	d := newDriver(ctx, Config{Say: func(_, text string) { said = append(said, text) }})
	defer d.close()
	stop()
	d.stopAsked = nil // the instance knows of the stop
	d.carryOut(rollout.Say{Text: "the instance may stay listed"})
	require.Equal(t, []string{"the instance may stay listed"}, said)
}
