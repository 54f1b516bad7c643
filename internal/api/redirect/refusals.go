package redirect

import (
	"context"
	"hash/maphash"
	"maps"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
)

const (
	// etcd's Go client makes clientAttempts attempts.
	clientAttempts = 100
	// ClientPause is less than its pause between them, if it has one endpoint.
	ClientPause = 20 * time.Millisecond
	// A call that comes back later than forgetCall is a new one.
	forgetCall = 200 * time.Millisecond
	// A deadline tells calls apart, so a call that has one is remembered for longer. Its client may
	// try several other sick members in between, and would use up its attempts if all forgot it.
	forgetDeadline = time.Second
	// The attempts of a call have the same deadline, but for the delays of the network.
	deadlinePrecision = 100 * time.Millisecond
	// maxRefusals bounds the refusals that a member remembers.
	maxRefusals = 1 << 14
)

// callKey is the same for all attempts of a call. They may use several connections.
type callKey struct {
	connection access.Connection // of a keep-alive stream, in place of all else, or of a reset
	host       string
	method     string
	request    uint64 // a hash
	deadline   int64
}

// refusedCall tells how often a call was refused.
type refusedCall struct {
	count int
	last  time.Time
}

// next returns the count after one more refusal. A quicker call than a retry is another one, with
// the same key.
func (r refusedCall) next() int {
	if time.Since(r.last) < ClientPause {
		return r.count
	}
	return r.count + 1
}

// refusedCalls remembers the calls that were refused in the last moments.
type refusedCalls struct {
	forget time.Duration

	mu    sync.Mutex
	calls map[callKey]refusedCall
	swept time.Time
}

func (r *refusedCalls) forgotten(key callKey, x refusedCall) bool {
	if key.deadline != 0 {
		return time.Since(x.last) > max(r.forget, forgetDeadline)
	}
	return time.Since(x.last) > r.forget
}

// get returns the refusals of a call. If the table is full, each call counts as just refused.
func (r *refusedCalls) get(key callKey) refusedCall {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.swept) > r.forget {
		r.swept = time.Now()
		maps.DeleteFunc(r.calls, r.forgotten)
	}
	if x := r.calls[key]; !r.forgotten(key, x) {
		return x
	}
	if len(r.calls) >= maxRefusals {
		return refusedCall{count: 1, last: time.Now()}
	}
	return refusedCall{}
}

func (r *refusedCalls) set(key callKey, count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.calls == nil {
		r.calls = map[callKey]refusedCall{}
	}
	if _, known := r.calls[key]; known || len(r.calls) < maxRefusals {
		r.calls[key] = refusedCall{count, time.Now()}
	}
}

func (r *refusedCalls) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = nil
}

var requestSeed = maphash.MakeSeed()

func keyOf(ctx context.Context, path string, request []byte) callKey {
	key := callKey{host: access.HostOf(ctx), method: path}
	key.request = maphash.Bytes(requestSeed, request)
	if deadline, ok := ctx.Deadline(); ok {
		key.deadline = deadline.UnixNano() / int64(deadlinePrecision)
	}
	return key
}
