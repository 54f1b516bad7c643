// Package resolver lets gRPC find the instances of a service by its name. The target etcd:///shop
// stands for the endpoints that package endpoints has registered for the service "shop".
//
// Calls wait for the first instance of a service, so a caller may start before its servers. After
// the last instance has left, calls fail with the code Unavailable, unless they have
// grpc.WaitForReady. In both cases, a warning in the log of the client names the service.
//
// If a restored or an emptied cluster has lost instances, they get calls for 30 s more, so that
// they can register again. They also stay while the service has no other instance.
package resolver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/resolver"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/naming/endpoints"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

const (
	// refusalPause is the pause after the list of endpoints could not be read.
	refusalPause = time.Second
	// lostStay is the time that an instance has to find out that the cluster has lost it.
	lostStay = 30 * time.Second
)

type builder struct{ c *client.Client }

// NewBuilder returns a resolver for grpc.WithResolvers.
func NewBuilder(c *client.Client) (resolver.Builder, error) {
	if c == nil {
		return nil, errors.New("invalid etcd client")
	}
	return builder{c}, nil
}

func (b builder) Scheme() string { return "etcd" }

func (b builder) Build(
	target resolver.Target, cc resolver.ClientConn, _ resolver.BuildOptions,
) (resolver.Resolver, error) {
	service := target.URL.Path
	if service == "" {
		service = target.URL.Opaque
	}
	service = strings.TrimPrefix(service, "/")
	m, err := endpoints.NewManager(b.c, service)
	if err != nil {
		return nil, err
	}
	r := &following{c: b.c, service: service, m: m, cc: cc}
	r.ctx, r.cancel = context.WithCancel(b.c.Ctx())
	r.done.Go(r.run)
	return r, nil
}

// following keeps one connection of gRPC informed.
type following struct {
	c       *client.Client
	service string
	m       endpoints.Manager
	cc      resolver.ClientConn
	ctx     context.Context
	cancel  context.CancelFunc
	done    sync.WaitGroup

	resolved bool // gRPC has got a state or an error, so its calls do not wait for the resolver
}

func (r *following) ResolveNow(resolver.ResolveNowOptions) {}

func (r *following) Close() {
	r.cancel()
	r.done.Wait()
}

func (r *following) run() {
	for r.ctx.Err() == nil {
		if err := r.follow(); err != nil && r.ctx.Err() == nil {
			r.resolved = true
			r.cc.ReportError(err)
		}
		_ = clock.Sleep(r.ctx, refusalPause)
	}
}

// follow passes all changes on until the watch ends.
func (r *following) follow() error {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	changes, err := r.m.NewWatchChannel(ctx)
	if err != nil {
		return err
	}
	all := endpoints.Key2EndpointMap{}
	if len(changes) == 0 { // the channel has the first list at once, unless that is empty
		r.publish(all)
	}
	lost := endpoints.Key2EndpointMap{}
	var stayEnds <-chan time.Time // nil when it has ended
	for {
		select {
		case updates, ok := <-changes:
			if !ok {
				return errors.New("the watch for the endpoints has ended")
			}
			if apply(updates, all, lost) {
				stayEnds = time.After(lostStay)
			}
		case <-stayEnds:
			stayEnds = nil
		}
		if stayEnds == nil && len(all) > 0 {
			clear(lost)
		}
		r.publish(withLost(all, lost))
	}
}

// apply reports whether the updates have added to the lost instances.
func apply(updates []*endpoints.Update, all, lost endpoints.Key2EndpointMap) (added bool) {
	written := map[string]bool{} // addresses
	for _, u := range updates {
		delete(lost, u.Key)
		if u.Op != endpoints.Delete {
			all[u.Key], written[u.Endpoint.Addr] = u.Endpoint, true
			continue
		}
		if u.Lost {
			lost[u.Key], added = all[u.Key], true
		}
		delete(all, u.Key)
	}
	// An instance may come back under another key.
	maps.DeleteFunc(lost, func(_ string, ep endpoints.Endpoint) bool { return written[ep.Addr] })
	return added
}

func withLost(all, lost endpoints.Key2EndpointMap) endpoints.Key2EndpointMap {
	both := maps.Clone(all)
	maps.Copy(both, lost)
	return both
}

// publish gives gRPC the instances, or the reason why there are none.
//
// Before the first instance, the reason goes only to the log, because an error would end the calls
// that wait. A service config with waitForReady would keep them waiting, but gRPC would then never
// return to the program's default config.
func (r *following) publish(all endpoints.Key2EndpointMap) {
	r.resolved = r.resolved || len(all) > 0
	if r.resolved {
		_ = r.cc.UpdateState(state(all)) // an error asks for another resolution, and none is newer
	}
	if len(all) > 0 {
		return
	}
	err := fmt.Errorf("no instance of the service %q is registered", r.service)
	r.c.GetLogger().Warn(err.Error())
	if r.resolved {
		r.cc.ReportError(err)
	}
}

// metadataKey is the key of Metadata in the attributes of an address.
type metadataKey struct{}

// metadata makes any value comparable, as gRPC wants attributes to be.
type metadata struct{ value any }

func (m metadata) Equal(other any) bool { return reflect.DeepEqual(m, other) }

// Metadata returns the metadata of the endpoint behind an address, nil if there is none.
func Metadata(a resolver.Address) any {
	m, _ := a.Attributes.Value(metadataKey{}).(metadata)
	return m.value
}

func state(all endpoints.Key2EndpointMap) (s resolver.State) {
	for _, key := range slices.Sorted(maps.Keys(all)) {
		ep := all[key]
		a := resolver.Address{Addr: ep.Addr}
		if ep.Metadata != nil {
			a.Attributes = attributes.New(metadataKey{}, metadata{ep.Metadata})
		}
		s.Endpoints = append(s.Endpoints, resolver.Endpoint{Addresses: []resolver.Address{a}})
		s.Addresses = append(s.Addresses, a)
	}
	return s
}
