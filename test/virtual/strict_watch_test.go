package virtual_test

import (
	"errors"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	strictWatch action = "watch that requires a leader"
	// etcdsPatience is the shortest fault after which etcd ends such a watch.
	etcdsPatience = 3 * time.Second
)

// keepStrictWatch records each time that a member ends a watch for lack of a leader.
func (p *person) keepStrictWatch() {
	r := p.run
	k, err := r.c.NewEtcd(clientv3.Config{Endpoints: p.endpoints(), Context: r.ctx})
	require.NoError(r.t, err)
	p.loop(time.Second, func() {
		if r.faulty.Load() { // etcd refuses a new watch at once
			return
		}
		o := outcome{user: p.index, what: strictWatch, begin: r.now()}
		responses := k.Watch(clientv3.WithRequireLeader(r.ctx), "idle",
			clientv3.WithCreatedNotify())
		created := (<-responses).Created
		for response := range responses {
			o.err, o.end = response.Err(), r.now()
		}
		if created && errors.Is(o.err, rpctypes.ErrNoLeader) {
			r.add(o)
		}
	})
}
