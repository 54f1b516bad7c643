package source

import (
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// These bound the records of a service, at about 30,000 instances.
const (
	maxRecordKeys  = 60_000
	maxRecordBytes = 64 << 20
)

// RecordFollower returns a follower of some keys below a roster.Prefix. Give each of its updates to
// ReadRecords.
func RecordFollower(c *client.Client, keys follow.Range) *follow.Follower {
	return c.Follower(follow.Config{Ranges: []follow.Range{keys}, MaxKeys: maxRecordKeys,
		MaxBytes: maxRecordBytes})
}

// ReadRecords returns the roster after an update, which has led to a position.
func ReadRecords(r *roster.Reader, update follow.Update, at follow.Position) *roster.Roster {
	for _, c := range update.Changes {
		if c.Kind == follow.Put {
			r.Put(c.KV)
		} else {
			r.Delete(string(c.KV.Key))
		}
	}
	return r.Roster(at)
}
