package webundo

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/undo"
)

// The test of the browser gets such a row from a stand-in, because real writes may pause.
func TestTheRowOfALoop(t *testing.T) {
	finder := undo.RunFinder{SeesPuts: true}
	for i, key := range []string{"a/1", "a/2"} {
		finder.Add(undo.Change{Revision: int64(5 + i), Time: time.UnixMilli(1000), User: "ann",
			Deleted: true, Kv: &client.KeyValue{Key: []byte(key)},
			Previous: &client.KeyValue{Key: []byte(key), ModRevision: 2}})
	}
	row, err := json.Marshal(runOf(finder.Edits(1)[0]))
	require.NoError(t, err)
	require.JSONEq(t, `{"added": 0, "changed": 0, "deleted": 2, "first": 5, "last": 6,
		"revisions": "5-6", "time": 1000, "user": "ann", "keys": 2, "key": "YS8x", "folder": "YS8=",
		"subjects": [{"key": "YS8x"}, {"key": "YS8y"}], "requests": 2, "parts": [
			{"added": 0, "changed": 0, "deleted": 1, "revision": 6, "prefix": "YS8y"},
			{"added": 0, "changed": 0, "deleted": 1, "revision": 5, "prefix": "YS8x"}
		]}`, string(row))
}
