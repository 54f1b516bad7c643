package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhatAWatcherHasOfTheNewestChange(t *testing.T) {
	put, deletion := keyChange{revision: 7}, keyChange{revision: 7, deleted: true}
	for _, c := range []struct {
		watcher watcher
		newest  keyChange
		want    string
	}{
		{watcher{First: 7, Delivered: 7}, put, "SENT"},
		{watcher{First: 2, Delivered: 7, Waiting: 900}, put, "SENT"},
		{watcher{First: 2, Delivered: 6}, put, "PENDING"},
		{watcher{First: 8, Delivered: 9}, put, "BEGAN_LATER"},
		{watcher{First: 2, Delivered: 9, NoPut: true}, put, "FILTERED"},
		{watcher{First: 2, Delivered: 9, NoPut: true}, deletion, "SENT"},
		{watcher{First: 2, Delivered: 9, NoDelete: true}, deletion, "FILTERED"},
		{watcher{First: 2, Delivered: 9}, keyChange{}, "UNKNOWN"},
		{watcher{Delivered: 9}, put, "UNKNOWN"}, // from an older member
	} {
		require.Equal(t, c.want, c.watcher.deliveryOf(c.newest).String(), c)
	}
}
