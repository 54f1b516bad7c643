package virtual

import (
	"context"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
)

// HangStore makes the archive hang for the members that start from now on, as a network file
// system does whose server is down. Their calls ignore contexts, and go on after release.
func (c *Cluster) HangStore() (release func()) {
	hang, cancel := context.WithCancel(c.t.Context())
	c.hanging = objectstest.Wrap(objects.Dir(c.ArchiveURL), objectstest.Hang(hang.Done()))
	return func() {
		c.hanging = nil
		cancel()
	}
}
