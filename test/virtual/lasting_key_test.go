package virtual_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
)

const ruleLastingKey rule = "no member says that a lasting key is missing"

// keepReadingLastingKey makes serializable reads of a key that nobody changes, through each member
// and the proxy. Such a read may fail. It is the one call that a starting member answers.
func (r *run) keepReadingLastingKey() (check func()) {
	const key = "lasting"
	all := r.c.Cairn(r.c.URLs()...)
	_, err := all.Put(r.ctx, key, "v")
	require.NoError(r.t, err)

	readers := []*client.Client{all}
	for _, m := range r.c.Members[:r.c.Voters] {
		readers = append(readers, r.c.Cairn(m.URL()))
	}
	if r.c.Proxy {
		readers = append(readers, r.c.Cairn(r.c.ProxyURL()))
	}
	var wrong atomic.Pointer[error]
	for _, k := range readers {
		_, err = k.Get(r.ctx, key) // the member has applied the put after this
		require.NoError(r.t, err)
	}
	for _, k := range readers {
		r.working.Go(func() {
			for sleep(r.ctx, 300*time.Millisecond) {
				ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
				got, err := k.Get(ctx, key, client.WithSerializable())
				cancel()
				if err == nil && len(got.Kvs) == 0 {
					wrong.Store(new(fmt.Errorf("at %v: %v", r.now(), got.Header)))
				}
			}
		})
	}
	return func() {
		if err := wrong.Load(); err != nil {
			r.note(ruleLastingKey, *err)
		}
	}
}
