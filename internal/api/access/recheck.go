package access

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// recheckEvery is how long an idle stream may outlive its permission. A stream that has something
// to send checks first.
const recheckEvery = 500 * time.Millisecond

// rechecks tells open streams that users or roles have changed, or that a token has ended. It has a
// timer only while there are streams. Its zero value is ready.
type rechecks struct {
	mu      sync.Mutex
	streams map[*func()]struct{}
	timer   *time.Timer
	version any // of the users at the last look
}

// join calls changed after each change of version, until leave. changed must not wait.
func (r *rechecks) join(version func() any, changed func()) (leave func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.timer == nil {
		r.streams = map[*func()]struct{}{}
		r.timer = time.AfterFunc(recheckEvery, func() { r.look(version()) })
	}
	if len(r.streams) == 0 {
		r.timer.Reset(clock.UntilNext(recheckEvery))
	}
	r.streams[&changed] = struct{}{}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.streams, &changed)
		if len(r.streams) == 0 {
			r.timer.Stop()
		}
	}
}

func (r *rechecks) look(version any) {
	var due []*func()
	r.mu.Lock()
	if version != r.version {
		r.version, due = version, slices.Collect(maps.Keys(r.streams))
	}
	if len(r.streams) > 0 {
		r.timer.Reset(clock.UntilNext(recheckEvery))
	}
	r.mu.Unlock()
	for _, changed := range due {
		(*changed)()
	}
}
