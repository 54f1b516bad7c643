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
	for i, key := range []string{"a/1", "a/2", "a/3"} {
		c := undo.Change{Revision: int64(5 + i), Time: time.UnixMilli(1000), User: "ann",
			Kv: &client.KeyValue{Key: []byte(key), Value: []byte("new"), Version: 1}}
		if i > 0 {
			c.Kv.Version, c.Previous = 2, &client.KeyValue{Key: []byte(key), ModRevision: 2}
		}
		finder.Add(c)
	}
	row, err := json.Marshal(runOf(finder.Edits(1)[0]))
	require.NoError(t, err)
	require.JSONEq(t, `{"added": 1, "changed": 2, "deleted": 0, "first": 5, "last": 7,
		"revisions": "5-7", "time": 1000, "user": "ann", "keys": 3, "key": "YS8x", "folder": "YS8=",
		"subjects": [{"key": "YS8x"}, {"key": "YS8y"}, {"key": "YS8z"}], "requests": 3, "parts": [
			{"added": 0, "changed": 1, "deleted": 0, "revision": 7, "prefix": "YS8z"},
			{"added": 0, "changed": 1, "deleted": 0, "revision": 6, "prefix": "YS8y"},
			{"added": 1, "changed": 0, "deleted": 0, "revision": 5, "prefix": "YS8x"}
		]}`, string(row))
}
