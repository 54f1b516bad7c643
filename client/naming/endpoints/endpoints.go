// Package endpoints registers the instances of services and finds them. Its keys and values are
// those of etcd's clients, and of gRPC's old package naming.
package endpoints

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/follow"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

const listPause = 25 * time.Millisecond

// Endpoint is an instance of a service.
type Endpoint struct {
	// Addr is host:port.
	Addr string
	// Metadata is anything that can be written as JSON.
	Metadata any
}

// Operation says what an Update does.
type Operation uint8

const (
	// Add adds an endpoint, or replaces the one with the same key.
	Add Operation = iota
	// Delete removes an endpoint.
	Delete
)

// Update is a change of one endpoint. Key begins with the name of the service and a slash.
type Update struct {
	Op       Operation
	Key      string
	Endpoint Endpoint
	// Lost is set for a Delete that comes from a restored or an emptied cluster. The instance may
	// still run, and register again.
	Lost bool
}

// UpdateWithOpts is a change with options, such as client.WithLease.
type UpdateWithOpts struct {
	Update
	Opts []client.OpOption
}

// NewAddUpdateOpts returns the change that adds an endpoint.
func NewAddUpdateOpts(key string, endpoint Endpoint, opts ...client.OpOption) *UpdateWithOpts {
	return &UpdateWithOpts{Update: Update{Op: Add, Key: key, Endpoint: endpoint}, Opts: opts}
}

// NewDeleteUpdateOpts returns the change that removes an endpoint.
func NewDeleteUpdateOpts(key string, opts ...client.OpOption) *UpdateWithOpts {
	return &UpdateWithOpts{Update: Update{Op: Delete, Key: key}, Opts: opts}
}

// Key2EndpointMap has the endpoints of a service by their keys.
type Key2EndpointMap map[string]Endpoint

// WatchChannel delivers changes of a service.
type WatchChannel <-chan []*Update

// Manager manages the endpoints of one service.
type Manager interface {
	// Update makes several changes in one transaction.
	Update(ctx context.Context, updates []*UpdateWithOpts) error
	// AddEndpoint adds one endpoint. Give it client.WithLease, so that it ends with its process.
	AddEndpoint(ctx context.Context, key string, endpoint Endpoint, opts ...client.OpOption) error
	// DeleteEndpoint removes one endpoint.
	DeleteEndpoint(ctx context.Context, key string, opts ...client.OpOption) error
	// List returns all endpoints.
	List(ctx context.Context) (Key2EndpointMap, error)
	// NewWatchChannel delivers all endpoints, if there are any, and then each change, until ctx
	// ends.
	NewWatchChannel(ctx context.Context) (WatchChannel, error)
}

// stored is the value of a key.
type stored struct {
	Op       Operation
	Addr     string
	Metadata any
}

type manager struct {
	c      *client.Client
	prefix string
}

// NewManager returns the manager of the service with the name target.
func NewManager(c *client.Client, target string) (Manager, error) {
	if c == nil {
		return nil, errors.New("invalid etcd client")
	}
	if target == "" {
		return nil, errors.New("invalid target")
	}
	return &manager{c, target + "/"}, nil
}

func (m *manager) Update(ctx context.Context, updates []*UpdateWithOpts) error {
	ops := make([]client.Op, len(updates))
	for i, u := range updates {
		if !strings.HasPrefix(u.Key, m.prefix) {
			return status.Errorf(codes.InvalidArgument,
				"endpoints: endpoint key should be prefixed with '%s' got: '%s'", m.prefix, u.Key)
		}
		switch u.Op {
		case Add:
			text, err := json.Marshal(stored{u.Op, u.Endpoint.Addr, u.Endpoint.Metadata})
			if err != nil {
				return status.Error(codes.InvalidArgument, err.Error())
			}
			ops[i] = client.OpPut(u.Key, string(text), u.Opts...)
		case Delete:
			ops[i] = client.OpDelete(u.Key, u.Opts...)
		default:
			return status.Error(codes.InvalidArgument, "endpoints: bad update op")
		}
	}
	_, err := m.c.Txn(ctx).Then(ops...).Commit()
	return err
}

func (m *manager) AddEndpoint(
	ctx context.Context, key string, endpoint Endpoint, opts ...client.OpOption,
) error {
	return m.Update(ctx, []*UpdateWithOpts{NewAddUpdateOpts(key, endpoint, opts...)})
}

func (m *manager) DeleteEndpoint(ctx context.Context, key string, opts ...client.OpOption) error {
	return m.Update(ctx, []*UpdateWithOpts{NewDeleteUpdateOpts(key, opts...)})
}

func (m *manager) List(ctx context.Context) (Key2EndpointMap, error) {
	resp, err := m.c.Get(ctx, m.prefix, client.WithSerializable(), client.WithPrefix())
	if err != nil {
		return nil, err
	}
	all := Key2EndpointMap{}
	for _, kv := range resp.Kvs {
		if ep, ok := m.parse(kv); ok {
			all[string(kv.Key)] = ep
		}
	}
	return all, nil
}

// parse reads a value. Keys of others may be in the way: they do not count.
func (m *manager) parse(kv *mvccpb.KeyValue) (Endpoint, bool) {
	var v stored
	err := json.Unmarshal(kv.Value, &v)
	if v.Addr == "" && strings.HasSuffix(string(kv.Key), keylayout.DrainSuffix) {
		return Endpoint{}, false
	}
	if err != nil {
		m.c.GetLogger().Sugar().Warnw("a key of the service is not an endpoint", "key", string(kv.Key),
			"error", err)
		return Endpoint{}, false
	}
	return Endpoint{v.Addr, v.Metadata}, true
}

func (m *manager) NewWatchChannel(ctx context.Context) (WatchChannel, error) {
	f := m.c.Follower(follow.Config{Ranges: []follow.Range{follow.Prefix(m.prefix)},
		Serializable: true, ChangesOnly: true})
	list, err := f.Poll(ctx)
	// A compaction has passed the list, or the member of a page lags behind that of the first read.
	for errors.Is(err, rpctypes.ErrCompacted) && clock.Sleep(ctx, listPause) == nil {
		list, err = f.Poll(ctx)
	}
	if err != nil {
		return nil, err
	}
	out := make(chan []*Update, 1)
	all := Key2EndpointMap{}
	if first := m.apply(all, list); len(first) > 0 {
		out <- first
	}
	go m.follow(ctx, f, all, out)
	return out, nil
}

// follow sends changes until ctx ends, or until the server refuses the user.
func (m *manager) follow(
	ctx context.Context, f *follow.Follower, all Key2EndpointMap, out chan<- []*Update,
) {
	defer close(out)
	for update, err := range f.Updates(ctx) {
		if err != nil && (!retry.IsTransient(err) || m.c.Ctx().Err() != nil) {
			return
		}
		changes := m.apply(all, update)
		if len(changes) == 0 {
			continue
		}
		select {
		case out <- changes:
		case <-ctx.Done():
			return
		}
	}
}

// apply changes all, and returns the changes. Those of a list are only the differences.
func (m *manager) apply(all Key2EndpointMap, update follow.Update) (changes []*Update) {
	for _, c := range update.Changes {
		key := string(c.KV.Key)
		old, known := all[key]
		if c.Kind != follow.Put {
			if known || !update.Listed {
				changes = append(changes, &Update{Op: Delete, Key: key, Lost: update.Forked})
			}
			delete(all, key)
			continue
		}
		ep, ok := m.parse(c.KV)
		switch {
		case !ok && known && update.Listed:
			changes = append(changes, &Update{Op: Delete, Key: key})
			delete(all, key)
		case !ok, known && update.Listed && reflect.DeepEqual(old, ep):
		default:
			changes = append(changes, &Update{Op: Add, Key: key, Endpoint: ep})
			all[key] = ep
		}
	}
	return changes
}
