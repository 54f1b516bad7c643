// Package session begins and ends the sessions of packages lock, election, queue and registry.
package session

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/internal/ttl"
)

const (
	defaultTTL = 15 * time.Second
	// endWithin is how long somebody waits for a server when a session is of no use any more. Then
	// the lease expires by itself.
	endWithin = 5 * time.Second
)

// Validate checks the fields Name and TTL of a lock, an election, a queue or a service. etcd's
// client takes a TTL in seconds, so people write a bare number, which means nanoseconds here.
func Validate(name string, life time.Duration) error {
	switch {
	case name == "":
		return errors.New("the field Name is empty: give it a name")
	case life > 0 && life < time.Millisecond:
		return fmt.Errorf("the field TTL is %v: for seconds, write %d * time.Second", life, life)
	}
	return nil
}

// Life returns the TTL of a session for the field TTL.
func Life(field time.Duration) time.Duration {
	if field <= 0 {
		return defaultTTL
	}
	return field
}

// New begins a session with a TTL of whole seconds, 15 s if it is 0. ctx limits only the begin.
func New(
	ctx context.Context, c *client.Client, life time.Duration,
) (*concurrency.Session, error) {
	return concurrency.NewSession(c, concurrency.WithStartContext(ctx),
		concurrency.WithTTL(int(ttl.Seconds(Life(life)))))
}

// For begins a session for one purpose: f puts a key with it. If f fails, the session ends, 5 s
// after ctx at the latest.
func For(
	ctx context.Context, c *client.Client, life time.Duration, f func(*concurrency.Session) error,
) (*concurrency.Session, error) {
	s, err := New(ctx, c, life)
	if err != nil {
		return nil, err
	}
	late, cancel := context.WithCancel(c.Ctx())
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(endWithin, cancel) })()
	if err := f(s); err != nil {
		_ = end(late, s)
		return nil, err
	}
	return s, nil
}

// End ends a session and its lease, which deletes the keys. It waits 5 s at most.
func End(s *concurrency.Session) error { return end(s.Client().Ctx(), s) }

func end(ctx context.Context, s *concurrency.Session) error {
	s.Orphan()
	ctx, cancel := context.WithTimeout(ctx, endWithin)
	defer cancel()
	_, err := s.Client().Revoke(ctx, s.Lease())
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return nil
	}
	return err
}
