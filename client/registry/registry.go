// Package registry announces the instances of a service and finds them. The keys and values are
// those of package naming/endpoints, so gRPC finds the instances at "etcd:///" and the name of the
// service.
package registry

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/session"
	"github.com/cairn-kv/cairn/client/naming/endpoints"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

var (
	// ErrDrained says that an operator has taken the instance out of service.
	ErrDrained = errors.New("the instance is drained")

	errLost = errors.New("its key or its lease is gone")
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

	// record returns the key and the value of the instance for a lease.
	record  func(client.LeaseID) (key, value string)
	markKey string      // empty if the layout has no marks
	report  func(error) // gets the result of each attempt to register
	leaving sync.Mutex
	last    *concurrency.Session // of the last registration, until its lease is revoked
}

// mark is the state of the key that drains an instance.
type mark int

const (
	unmarked mark = iota
	drained
	unreadable // the layout has no mark, or the user may not read it: nobody can drain the instance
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
	err := session.Validate(s.Name, s.TTL)
	if err != nil {
		return nil, fmt.Errorf("service %q: %w", s.Name, err)
	}
	if in.Addr, err = reachableAddr(ctx, s.Client, in.Addr); err != nil {
		return nil, err
	}
	value, err := keylayout.EndpointValue(in.Addr, in.Metadata)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	key := s.Name + "/" + in.Addr
	r := &Registration{service: s, in: in, markKey: key + keylayout.DrainSuffix,
		record: func(client.LeaseID) (string, string) { return key, value }}
	r.report = func(err error) {
		if errors.Is(err, ErrDrained) {
			s.Client.GetLogger().Sugar().Warnw(
				"the instance is drained: delete the key to announce it again", "key", r.markKey)
		}
	}
	if err := r.register(ctx); err != nil {
		return nil, err
	}
	r.ctx, r.cancel = context.WithCancel(s.Client.Ctx())
	r.ended.Go(r.stay)
	return r, nil
}

// Addr returns the address that callers get.
func (r *Registration) Addr() string { return r.in.Addr }

func (r *Registration) register(ctx context.Context) error {
	c := r.service.Client
	next, err := session.For(ctx, c, r.service.TTL, func(s *concurrency.Session) (err error) {
		if r.mark, err = r.readMark(ctx); err != nil || r.mark == drained {
			return err
		}
		key, value := r.record(s.Lease())
		_, err = c.Txn(ctx).Then(client.OpPut(key, value, client.WithLease(s.Lease()))).Commit()
		return err
	})
	if err != nil {
		r.report(err)
		return err
	}

	// The old lease may have outlived an outage. Its key stays, unless the new one has replaced it.
	if r.last != nil && (r.mark == drained || r.key(r.last) != r.key(next)) {
		_ = session.End(r.last) // otherwise that key goes with its lease
	}
	r.last = next
	if r.mark == drained {
		r.report(fmt.Errorf("%w: delete the key %s to restore it", ErrDrained, r.markKey))
	} else {
		r.report(nil)
	}
	return nil
}

func (r *Registration) readMark(ctx context.Context) (mark, error) {
	if r.markKey == "" {
		return unreadable, nil
	}
	switch found, err := r.service.Client.Get(ctx, r.markKey, client.WithCountOnly()); {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return unreadable, nil
	case err != nil:
		return unmarked, err
	case found.Count > 0:
		return drained, nil
	}
	return unmarked, nil
}

func (r *Registration) key(s *concurrency.Session) string {
	key, _ := r.record(s.Lease())
	return key
}

// awaitChange returns when the registration is out of date, or closed. Another process with the
// same address may take the key over: to take it back would never end.
func (r *Registration) awaitChange(current *concurrency.Session) (marked bool) {
	key := r.key(current)
	if r.mark == drained {
		key = r.markKey
	}
	var watching sync.WaitGroup
	ctx, cancel := context.WithCancel(r.ctx)
	if r.mark == unmarked {
		watching.Go(func() {
			awaitKey(ctx, current, r.markKey, true)
			marked = ctx.Err() == nil && current.Ctx().Err() == nil
			cancel()
		})
	}
	awaitKey(ctx, current, key, false)
	cancel()
	watching.Wait()
	return marked
}

// awaitKey returns when a key exists or is missing, as wanted, or when the session or ctx has
// ended. It makes no call while nothing changes.
func awaitKey(ctx context.Context, s *concurrency.Session, key string, exists bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Ctx(), cancel)()
	only := follow.Key(key)
	f := s.Client().Follower(follow.Config{Ranges: []follow.Range{only}})
	for _, err := range f.Updates(client.WithRequireLeader(ctx)) {
		switch {
		case errors.Is(err, rpctypes.ErrPermissionDenied):
			_ = clock.Sleep(ctx, s.TTL()) // the user may get the permission back
		case err == nil && (len(f.Keys(only)) > 0) == exists:
			return
		}
	}
}

// stay registers again when the key or the session is lost, and when the mark comes or goes.
func (r *Registration) stay() {
	for {
		if marked := r.awaitChange(r.last); marked {
			_ = session.End(r.last) // otherwise the instance goes with its lease
		}
		r.last.Orphan()
		if r.ctx.Err() != nil {
			return
		}
		if r.mark != drained {
			r.report(errLost)
		}
		if !r.insist() {
			return
		}
	}
}

// insist tries to register until that succeeds, or the registration is closed.
func (r *Registration) insist() (registered bool) {
	for failures := 0; r.register(r.ctx) != nil; failures++ {
		pause := clock.Backoff(session.RetryPause/4, session.RetryPause, failures)
		if clock.Sleep(r.ctx, pause) != nil {
			return false
		}
	}
	return true
}

// Close removes the instance. It waits 5 s at most; then the end of the lease removes it.
func (r *Registration) Close() error {
	_ = r.leave()
	return nil
}

// leave returns an error if the instance may still be listed.
func (r *Registration) leave() error {
	r.leaving.Lock()
	defer r.leaving.Unlock()
	r.cancel()
	r.ended.Wait()
	if r.last == nil {
		return nil
	}
	err := session.End(r.last)
	if err == nil {
		r.last = nil
	}
	return err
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
