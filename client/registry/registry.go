// Package registry announces the instances of a service and finds them. The keys and values are
// those of package naming/endpoints, so gRPC finds the instances at "etcd:///" and the name of the
// service.
package registry

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"
	"github.com/cairn-kv/cairn/client/naming/endpoints"
	"github.com/cairn-kv/cairn/internal/wire/keylayout"
)

// Service is a service with a name. It holds nothing; only Client and Name are required.
type Service struct {
	Client *client.Client
	Name   string
	// TTL is how long an instance stays registered after its process has died: whole seconds, 15 s
	// if it is 0.
	TTL time.Duration
}

// Instance is one instance of a service.
type Instance struct {
	// Addr is host:port. Register fills in the host of an address such as ":8080".
	Addr string
	// Metadata is anything that can be written as JSON.
	Metadata any
}

// Registration is an instance that this process has announced.
type Registration struct {
	service Service
	in      Instance
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	ended   sync.WaitGroup
	mark    mark // as the last registration has found it
}

// mark is the state of the key that drains an instance.
type mark int

const (
	unmarked mark = iota
	drained
	unreadable // the user has no permission for the key, so nobody can drain the instance
)

// Register announces an instance until Close, or until the process dies. If its key is deleted or
// its lease is lost, it registers again. ctx limits only the first registration.
//
// Nobody can call a listen address such as ":8080", "0.0.0.0:8080" or "[::]:8080". For those,
// Register announces the IP address from which this process reaches the cluster. If that is a
// loopback address, it takes one of the first network interface. Registration.Addr has the result.
//
// An operator drains the instance with the key NAME/ADDRESS/drained. While that key exists, the
// instance is not announced, also after a restart of the process.
func (s Service) Register(ctx context.Context, in Instance) (*Registration, error) {
	session.Warn(s.Client, "service", s.Name, s.TTL)
	var err error
	if in.Addr, err = reachableAddr(ctx, s.Client, in.Addr); err != nil {
		return nil, err
	}
	r := &Registration{service: s, in: in}
	current, err := r.register(ctx)
	if err != nil {
		return nil, err
	}
	r.ctx, r.cancel = context.WithCancel(s.Client.Ctx())
	r.ended.Go(func() { r.stay(current) })
	return r, nil
}

// Addr returns the address that callers get.
func (r *Registration) Addr() string { return r.in.Addr }

func (r *Registration) register(ctx context.Context) (*concurrency.Session, error) {
	m, err := endpoints.NewManager(r.service.Client, r.service.Name)
	if err != nil {
		return nil, err
	}
	return session.For(ctx, r.service.Client, r.service.TTL, func(s *concurrency.Session) error {
		switch found, err := r.service.Client.Get(ctx, r.markKey(), client.WithCountOnly()); {
		case errors.Is(err, rpctypes.ErrPermissionDenied):
			r.mark = unreadable
		case err != nil:
			return err
		case found.Count > 0:
			r.mark = drained
			r.service.Client.GetLogger().Sugar().Warnw(
				"the instance is drained: delete the key to announce it again", "key", r.markKey())
			return nil
		default:
			r.mark = unmarked
		}
		return m.AddEndpoint(ctx, r.key(),
			endpoints.Endpoint{Addr: r.in.Addr, Metadata: r.in.Metadata},
			client.WithLease(s.Lease()))
	})
}

func (r *Registration) key() string { return r.service.Name + "/" + r.in.Addr }

func (r *Registration) markKey() string { return r.key() + keylayout.DrainSuffix }

// awaitChange returns when the registration is out of date, or closed. Another process with the
// same address may take the key over: to take it back would never end.
func (r *Registration) awaitChange(current *concurrency.Session) (marked bool) {
	key := r.key()
	if r.mark == drained {
		key = r.markKey()
	}
	var watching sync.WaitGroup
	ctx, cancel := context.WithCancel(r.ctx)
	if r.mark == unmarked {
		watching.Go(func() {
			session.AwaitKey(ctx, current, r.markKey())
			marked = ctx.Err() == nil && current.Ctx().Err() == nil
			cancel()
		})
	}
	session.AwaitLoss(ctx, current, client.Compare(client.CreateRevision(key), ">", 0))
	cancel()
	watching.Wait()
	return marked
}

// stay registers again when the key or the session is lost, and when the mark comes or goes.
func (r *Registration) stay(current *concurrency.Session) {
	for {
		if marked := r.awaitChange(current); marked || r.ctx.Err() != nil {
			_ = session.End(current) // otherwise the instance goes with its lease
		}
		current.Orphan()
		if r.ctx.Err() != nil {
			return
		}
		for {
			next, err := r.register(r.ctx)
			if err == nil {
				current = next
				break
			}
			select {
			case <-time.After(session.RetryPause):
			case <-r.ctx.Done():
				return
			}
		}
	}
}

// Close removes the instance. It waits 5 s at most; then the end of the lease removes it.
func (r *Registration) Close() error {
	r.cancel()
	r.ended.Wait()
	return nil
}

// Instances gives all live instances in the order of their addresses, now and after each change.
func (s Service) Instances(ctx context.Context) iter.Seq2[[]Instance, error] {
	return func(yield func([]Instance, error) bool) {
		all := map[string]Instance{}
		synced := false
		table := client.Table[endpoints.Endpoint]{Client: s.Client, Prefix: s.Name + "/"}
		for batch, err := range table.FollowBatches(ctx) {
			if err != nil {
				yield(nil, err)
				return
			}
			if changed := s.apply(batch, all); synced && !changed {
				continue // other data, or a service with a longer name
			}
			synced = true
			list := make([]Instance, 0, len(all))
			for _, key := range slices.Sorted(maps.Keys(all)) {
				list = append(list, all[key])
			}
			if !yield(list, nil) {
				return
			}
		}
	}
}

// apply updates the instances by their whole keys, and reports whether the batch concerns any.
func (s Service) apply(batch client.Batch[endpoints.Endpoint], all map[string]Instance) bool {
	before, written := len(all), false
	for _, invalid := range batch.Invalid {
		delete(all, invalid.Key) // it may have replaced an instance
	}
	for _, ch := range batch.Changes {
		key := s.Name + "/" + ch.Key
		name, isInstance := keylayout.ServiceOf(key, ch.Value.Addr)
		if isInstance && name == s.Name && !ch.Deleted {
			all[key], written = Instance(ch.Value), true
		} else {
			delete(all, key)
		}
	}
	return written || len(all) != before
}
