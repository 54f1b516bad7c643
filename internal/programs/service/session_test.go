package service

import (
	"testing"
	"testing/synctest"

	"github.com/cairn-kv/cairn/client"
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
