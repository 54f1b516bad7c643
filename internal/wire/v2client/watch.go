package v2client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// WatchOptions has the options of a watch.
type WatchOptions struct {
	// AfterIndex is the index after which changes are reported. 0 means all changes from now on.
	AfterIndex uint64
	FromIndex  uint64 // the first index to report, if AfterIndex is 0
	Recursive  bool   // also changes below the key
}

// Watcher waits for changes of a key. Only one goroutine may use it.
type Watcher struct {
	client    *Client
	path      string
	recursive bool
	next      uint64 // index of the next change to report
}

// Watch returns a watcher. It sends no request yet.
func (c *Client) Watch(key string, o WatchOptions) *Watcher {
	w := &Watcher{client: c, path: c.keyPath(key), recursive: o.Recursive, next: o.FromIndex}
	if o.AfterIndex > 0 {
		w.next = o.AfterIndex + 1
	}
	return w
}

// minWatchTime is the shortest time between two requests of a watch, in case the server ends each
// request at once.
const minWatchTime = 100 * time.Millisecond

// Next waits for the next change. If the server ends the request without a change, Next repeats it.
func (w *Watcher) Next(ctx context.Context) (*Result, error) {
	for {
		asked := time.Now()
		res, err := w.client.key(ctx, &request{method: http.MethodGet, path: w.path, waits: true,
			query: url.Values{
				"wait":      {"true"},
				"waitIndex": {strconv.FormatUint(w.next, 10)},
				"recursive": {strconv.FormatBool(w.recursive)},
			}})
		if errors.Is(err, ErrEmptyBody) {
			if err := clock.Sleep(ctx, minWatchTime-time.Since(asked)); err != nil {
				return nil, err
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		w.next = res.Node.ModifiedIndex + 1
		return res, nil
	}
}
