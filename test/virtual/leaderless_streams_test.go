//go:build long

package virtual_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

var lossesOfTheLeader = map[string]func(*virtual.Cluster, *virtual.Member){
	"cut": func(_ *virtual.Cluster, m *virtual.Member) { m.Isolate() },
	"crash": func(c *virtual.Cluster, m *virtual.Member) {
		for _, other := range c.Members {
			if other != m {
				other.Crash()
			}
		}
	},
}

// strictStreams opens streams that require a leader, with one endpoint. Each channel gets the time
// at which its stream has ended.
func strictStreams(t *testing.T, c *virtual.Cluster, url string) map[string]chan time.Time {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	ends := map[string]chan time.Time{}
	follow := func(name string, drain func()) {
		end := make(chan time.Time, 1)
		ends[name] = end
		go func() {
			drain()
			end <- time.Now()
		}()
	}
	etcd := c.Etcd(url)
	ofEtcd := etcd.Watch(clientv3.WithRequireLeader(ctx), "k")
	follow("etcd's watch", func() {
		r := <-ofEtcd
		assert.ErrorIs(t, r.Err(), rpctypes.ErrNoLeader)
	})
	ofCairn := c.Cairn(url).Watch(client.WithRequireLeader(ctx), "k")
	follow("cairn's watch", func() {
		r := <-ofCairn
		assert.ErrorIs(t, r.Err(), rpctypes.ErrNoLeader)
	})
	if c.Passwords { // the client needs a login before it can open its keep-alive stream again
		return ends
	}
	lease, err := etcd.Grant(ctx, 600)
	require.NoError(t, err)
	renewals, err := etcd.KeepAlive(clientv3.WithRequireLeader(ctx), lease.ID)
	require.NoError(t, err)
	follow("keep-alive", func() {
		for range renewals {
		}
	})
	return ends
}

// etcd ends such a stream three to five election timeouts after the fault.
func TestAStreamWithOneEndpointEndsWhenEtcdWouldEndIt(t *testing.T) {
	const timeout = 4 * time.Second
	slowElections := func(_ *virtual.Member, cfg *config.Config) { cfg.ElectionTimeout = timeout }
	for fault, lose := range lossesOfTheLeader {
		for name, f := range map[string]virtual.Features{
			"near":              {},
			"distant":           {ClientDistance: 150 * time.Millisecond},
			"password":          {Passwords: true},
			"distant, password": {Passwords: true, ClientDistance: 150 * time.Millisecond},
			"no redirects":      {NoRedirects: true},
		} {
			t.Run(fmt.Sprint(fault, "/", name), func(t *testing.T) {
				virtual.Test(t, func(t *testing.T) {
					f.Configure = slowElections
					c := virtual.New(t, f)
					m := c.Followers()[0]
					ends := strictStreams(t, c, m.URL())
					time.Sleep(2 * time.Second)
					began := time.Now()
					lose(c, m)
					for stream, end := range ends {
						after := (<-end).Sub(began)
						assert.True(t, 3*timeout <= after && after <= 5*timeout,
							"%s: %v", stream, after)
					}
				})
			})
		}
	}
}

func TestAStrictWatchOutlastsOutagesThatEtcdSitsOut(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{})
		leader, m := c.Leader(), c.Followers()[0]
		watch := c.Etcd(m.URL()).Watch(clientv3.WithRequireLeader(t.Context()), crowdKey)
		for range 3 { // the outages do not add up
			m.Isolate()
			time.Sleep(2900 * time.Millisecond)
			c.Repair()
			time.Sleep(settle)
			announce(t, c, leader)
			r := <-watch
			require.NoError(t, r.Err())
			require.Len(t, r.Events, 1)
		}
	})
}

func TestAStrictWatchWithAllEndpointsMoves(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{ClientDistance: 100 * time.Millisecond})
		leader, m := c.Leader(), c.Followers()[0]
		k := c.Etcd(m.URL())
		watch := k.Watch(clientv3.WithRequireLeader(t.Context()), crowdKey)
		k.SetEndpoints(c.URLs()...)
		m.Isolate()
		time.Sleep(10 * time.Second)
		announce(t, c, leader)
		require.Len(t, (<-watch).Events, 1)
	})
}

func TestAWatchBehindGosReverseProxyOutlastsACut(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.New(t, virtual.Features{})
		leader, m := c.Leader(), c.Followers()[0]
		var sent counter
		k, err := c.NewEtcd(clientv3.Config{Endpoints: []string{m.BehindHTTPProxy()},
			DialOptions: sent.interceptors()})
		require.NoError(t, err)
		watch := k.Watch(t.Context(), crowdKey, clientv3.WithProgressNotify())
		m.Isolate()
		time.Sleep(10 * time.Second)
		c.Repair()
		announce(t, c, leader)
		time.Sleep(settle)
		require.Equal(t, []int{1}, arrived(watch, etcdEvents))
		require.EqualValues(t, 1, sent.attempts.Load())
	})
}
