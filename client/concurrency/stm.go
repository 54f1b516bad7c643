package concurrency

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
)

// STM is what a function reads and writes in NewSTM. Its writes take effect together, after the
// function has returned.
type STM interface {
	// Get returns the value of a key, "" if there is none. It sees the writes of this function.
	// With several keys it reads all of them in one request and returns the value of the first one.
	// If a read fails, the function ends there, and NewSTM returns the error.
	Get(key ...string) string
	// Put writes a key.
	Put(key, val string, opts ...client.OpOption)
	// Rev returns the mod revision of a key, 0 if there is none.
	Rev(key string) int64
	// Del deletes a key.
	Del(key string)

	private() // so that methods can be added
}

// Isolation says what the reads of an STM have in common, and when a change of another client makes
// the function run again.
type Isolation int

const (
	// SerializableSnapshot reads at one revision. The function runs again if a key has changed that
	// it has read or written. This is the default.
	SerializableSnapshot Isolation = iota
	// Serializable reads at one revision. The function runs again if a key has changed that it has
	// read.
	Serializable
	// RepeatableReads reads each key once, at any revision. The function runs again if a key has
	// changed that it has read.
	RepeatableReads
	// ReadCommitted reads each key once, at any revision. The function runs only once.
	ReadCommitted
)

// STMOption adjusts NewSTM.
type STMOption func(*stm)

// WithIsolation sets the isolation.
func WithIsolation(lvl Isolation) STMOption { return func(s *stm) { s.level = lvl } }

// WithAbortContext ends NewSTM with ctx, instead of with the client.
func WithAbortContext(ctx context.Context) STMOption { return func(s *stm) { s.ctx = ctx } }

// WithPrefetch reads keys in one request before the function runs.
func WithPrefetch(keys ...string) STMOption {
	return func(s *stm) { s.prefetch = append(s.prefetch, keys...) }
}

const (
	// firstConflict and lastConflict limit the pauses after conflicts. There is none after the
	// first.
	firstConflict = time.Millisecond
	lastConflict  = 100 * time.Millisecond
)

// NewSTM runs a function that reads and writes keys, and then makes its writes in one transaction.
// If another client has changed a key meanwhile, the function runs again. So it must have no other
// effect. If it returns an error, nothing is written.
func NewSTM(
	c *client.Client, apply func(STM) error, so ...STMOption,
) (*client.TxnResponse, error) {
	s := &stm{c: c, ctx: c.Ctx()}
	for _, o := range so {
		o(s)
	}
	s.begin()
	for conflicts := 0; ; conflicts++ {
		resp, err := s.attempt(apply)
		switch {
		case errors.Is(err, rpctypes.ErrCompacted): // the revision of the reads is gone
			s.known = nil
		case err != nil:
			return nil, err
		case resp.Succeeded:
			return resp, nil
		}
		s.begin()
		if conflicts == 0 {
			continue
		}
		select {
		case <-time.After(rand.N(clock.Backoff(firstConflict, lastConflict, conflicts))):
		case <-s.ctx.Done():
			return nil, s.ctx.Err()
		}
	}
}

// NewSTMRepeatable calls NewSTM.
//
// Deprecated: call NewSTM with options.
func NewSTMRepeatable(
	ctx context.Context, c *client.Client, apply func(STM) error,
) (*client.TxnResponse, error) {
	return NewSTM(c, apply, WithAbortContext(ctx), WithIsolation(RepeatableReads))
}

// NewSTMSerializable calls NewSTM.
//
// Deprecated: call NewSTM with options.
func NewSTMSerializable(
	ctx context.Context, c *client.Client, apply func(STM) error,
) (*client.TxnResponse, error) {
	return NewSTM(c, apply, WithAbortContext(ctx), WithIsolation(Serializable))
}

// NewSTMReadCommitted calls NewSTM.
//
// Deprecated: call NewSTM with options.
func NewSTMReadCommitted(
	ctx context.Context, c *client.Client, apply func(STM) error,
) (*client.TxnResponse, error) {
	return NewSTM(c, apply, WithAbortContext(ctx), WithIsolation(ReadCommitted))
}

// stm is one call of NewSTM.
type stm struct {
	c        *client.Client
	ctx      context.Context
	level    Isolation
	prefetch []string

	// The fields below are those of one attempt.
	rev    int64 // of all reads, 0 if they need not have the same, or before the first one
	reads  map[string]value
	writes map[string]write
	// known has what the last attempt has read, as it was when that failed. It is from one
	// revision.
	known    map[string]value
	knownRev int64
}

// value is what was read of a key.
type value struct {
	text string
	mod  int64 // mod revision, 0 if there is no key
}

// write is a put or a deletion.
type write struct {
	text string
	op   client.Op
}

// aborted is the panic that ends the function after a failed read.
type aborted struct{ err error }

func (s *stm) begin() {
	s.rev, s.reads, s.writes = 0, map[string]value{}, map[string]write{}
}

func (s *stm) attempt(apply func(STM) error) (resp *client.TxnResponse, err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case aborted:
			resp, err = nil, p.err
		default:
			panic(p)
		}
	}()
	if len(s.prefetch) > 0 {
		s.fetch(s.prefetch)
		s.known, s.knownRev, s.prefetch = s.reads, s.rev, nil
		s.begin()
	}
	if err := apply(s); err != nil {
		return nil, err
	}
	return s.commit()
}

func (s *stm) private() {}

func (s *stm) atOneRevision() bool { return s.level <= Serializable }

func (s *stm) Get(keys ...string) string {
	for _, key := range keys {
		if w, ok := s.writes[key]; ok {
			return w.text
		}
	}
	return s.read(keys).text
}

func (s *stm) Rev(key string) int64 { return s.read([]string{key}).mod }

func (s *stm) Put(key, val string, opts ...client.OpOption) {
	s.writes[key] = write{val, client.OpPut(key, val, opts...)}
}

func (s *stm) Del(key string) { s.writes[key] = write{"", client.OpDelete(key)} }

func (s *stm) read(keys []string) value {
	if len(keys) == 0 {
		return value{}
	}
	if s.atOneRevision() && s.rev == 0 && len(s.known) > 0 {
		s.rev = s.knownRev
	}
	for _, key := range keys {
		if v, ok := s.known[key]; ok {
			s.reads[key] = v
		}
		if v, ok := s.reads[key]; ok {
			return v
		}
	}
	s.fetch(keys)
	return s.reads[keys[0]]
}

// fetch reads keys in one request.
func (s *stm) fetch(keys []string) {
	var opts []client.OpOption
	if s.rev > 0 {
		opts = append(opts, client.WithRev(s.rev))
	}
	if !s.atOneRevision() {
		opts = append(opts, client.WithSerializable())
	}
	resp, err := s.c.Txn(s.ctx).Then(gets(keys, opts...)...).Commit()
	if err != nil {
		panic(aborted{err})
	}
	if s.atOneRevision() && s.rev == 0 {
		s.rev = resp.Header.Revision
	}
	note(s.reads, keys, resp)
}

func gets(keys []string, opts ...client.OpOption) []client.Op {
	ops := make([]client.Op, len(keys))
	for i, key := range keys {
		ops[i] = client.OpGet(key, opts...)
	}
	return ops
}

// note adds the values of keys from a transaction of gets.
func note(values map[string]value, keys []string, resp *client.TxnResponse) {
	for i, r := range resp.Responses {
		v := value{}
		if kvs := r.GetResponseRange().GetKvs(); len(kvs) > 0 {
			v = value{string(kvs[0].Value), kvs[0].ModRevision}
		}
		values[keys[i]] = v
	}
}

// commit makes the writes if nothing has changed that counts. Otherwise it notes the present
// values.
func (s *stm) commit() (*client.TxnResponse, error) {
	keys := slices.Sorted(maps.Keys(s.reads))
	var cmps []client.Cmp
	if s.level != ReadCommitted {
		for _, key := range keys {
			cmps = append(cmps, client.Compare(client.ModRevision(key), "=", s.reads[key].mod))
		}
	}
	var puts []client.Op
	for _, key := range slices.Sorted(maps.Keys(s.writes)) {
		puts = append(puts, s.writes[key].op)
		if _, read := s.reads[key]; !read && s.level == SerializableSnapshot && s.rev > 0 {
			cmps = append(cmps, client.Compare(client.ModRevision(key), "<", s.rev+1))
		}
	}
	resp, err := s.c.Txn(s.ctx).If(cmps...).Then(puts...).Else(gets(keys)...).Commit()
	if err == nil && !resp.Succeeded {
		s.known, s.knownRev = map[string]value{}, resp.Header.Revision
		note(s.known, keys, resp)
	}
	return resp, err
}
