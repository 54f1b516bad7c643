package registry

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/internal/session"
	"github.com/cairn-kv/cairn/client/internal/ttl"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire/keylayout"
)

// The turn to restart is a lease without keys, whose ID follows from the prefix of the service. A
// server grants an ID only once at a time. A lock with keys has no place: below the prefix, the
// frameworks take each key for an instance, and elsewhere the user would need another permission.

const (
	// turnPoll is the mean pause between two looks at the turn. A lease cannot be watched.
	turnPoll = 400 * time.Millisecond
	// callWithin limits each request for the turn.
	callWithin = 5 * time.Second
	// turnTTLs makes a turn outlast the key of a holder that dies. See missingSince.
	turnTTLs = 2
)

var errTurnTaken = errors.New("another instance restarts, and is not healthy yet")

// turnID must stay the same in all releases, because their processes share the turn.
func turnID(service string) client.LeaseID {
	sum := sha256.Sum256([]byte("cairn/restart/1/" + service))
	return client.LeaseID(binary.BigEndian.Uint64(sum[:])>>1 | 1)
}

// Turn is the right of one instance of a service to leave for a restart.
type Turn struct {
	client *client.Client
	id     client.LeaseID
	life   time.Duration
	cancel context.CancelFunc
	ended  sync.WaitGroup

	mu        sync.Mutex
	sureUntil time.Time // does not grow once it has passed
}

// AwaitTurn waits until no other instance restarts. changed is the revision of the change that
// asks for the restart. waiting gets the reason after each attempt that has failed. The only error
// is that of ctx.
//
// If a process dies in its turn, the change may have killed it. So the others go on only when some
// instance has been listed since the change.
func (e *Entry) AwaitTurn(ctx context.Context, changed int64, waiting func(error)) (*Turn, error) {
	s := e.registration.service
	t := &Turn{client: s.Client, id: turnID(e.announcement.Service),
		life: turnTTLs * session.Life(s.TTL)}
	c := &change{revision: changed}
	for {
		err := e.tryTurn(ctx, t, c)
		if err == nil {
			break
		}
		if ctx.Err() == nil {
			waiting(err)
		}
		pause := turnPoll/2 + rand.N(turnPoll)
		if !errors.Is(err, errTurnTaken) {
			pause += session.RetryPause // such an attempt reads all instances
		}
		if err := clock.Sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
	renewing, cancel := context.WithCancel(s.Client.Ctx())
	t.cancel = cancel
	t.ended.Go(func() { t.renew(renewing) })
	return t, nil
}

// change asks for a restart.
type change struct {
	revision int64
	// others were listed at the revision. They are read once: the wait may outlast the history.
	others map[string]int64
}

func (e *Entry) readOthers(ctx context.Context, c *change) error {
	if c.others != nil {
		return nil
	}
	switch all, err := e.listed(ctx, c.revision); {
	case errors.Is(err, rpctypes.ErrCompacted), errors.Is(err, rpctypes.ErrFutureRev):
		c.others = map[string]int64{}
	case err != nil:
		return err
	default:
		delete(all, e.Addr()) // an unhealthy instance may need the change
		c.others = all
	}
	return nil
}

func (e *Entry) tryTurn(ctx context.Context, t *Turn, c *change) error {
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	if err := e.readOthers(ctx, c); err != nil {
		return err
	}
	// A grant that fails would be an entry in the log of the cluster.
	switch lease, err := t.client.TimeToLive(ctx, t.id); {
	case err != nil:
		return err
	case lease.TTL >= 0:
		return errTurnTaken
	}

	now, err := e.listed(ctx, 0)
	if err != nil {
		return err
	}
	if missing := missingSince(c.revision, c.others, now); missing != "" {
		return fmt.Errorf("%s has left, and no instance has become healthy with the new settings. "+
			"Start an instance, or change the settings again", missing)
	}

	t.sureUntil = time.Now().Add(t.life)
	return t.grant(context.WithoutCancel(ctx)) // a turn that nobody knows would block the others
}

// missingSince returns an instance that may have died of a change, or "" if the next one may try
// it. The maps have the create revision of each address.
func missingSince(changed int64, before, now map[string]int64) string {
	for _, created := range now {
		if created > changed {
			return "" // it works with the change
		}
	}
	for _, address := range slices.Sorted(maps.Keys(before)) {
		if _, stays := now[address]; !stays {
			return address
		}
	}
	return ""
}

// listed returns the create revision of each instance, by its HOST:PORT.
func (e *Entry) listed(ctx context.Context, revision int64) (map[string]int64, error) {
	all, service := map[string]int64{}, e.announcement.Service
	for kv, err := range e.registration.service.Client.Prefix(ctx, service+"/",
		client.WithRev(revision)) {
		if err != nil {
			return nil, err
		}
		in, ok := keylayout.InstanceOf(string(kv.Key), string(kv.Value), kv.Lease)
		if ok && in.Service == service {
			address := in.Addresses[0]
			if _, hostPort, isURL := strings.Cut(address, "://"); isURL {
				address = hostPort
			}
			all[address] = max(all[address], kv.CreateRevision)
		}
	}
	return all, nil
}

func (t *Turn) grant(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	_, err := client.RetryLeaseClient(t.client).LeaseGrant(ctx,
		&pb.LeaseGrantRequest{ID: int64(t.id), TTL: ttl.Seconds(t.life)})
	if err = client.ContextError(ctx, err); errors.Is(err, rpctypes.ErrLeaseExist) {
		return errTurnTaken
	}
	return err
}

// renew never gives up, and takes a lost lease again: as long as this instance is not healthy, the
// others must wait, also after an outage.
func (t *Turn) renew(ctx context.Context) {
	for clock.Sleep(ctx, min(t.life/6, callWithin)) == nil {
		asked := time.Now()
		one, cancel := context.WithTimeout(ctx, min(t.life/3, callWithin))
		_, err := t.client.KeepAliveOnce(one, t.id)
		cancel()
		switch {
		case errors.Is(err, rpctypes.ErrLeaseNotFound):
			t.setSureUntil(time.Time{})
			_ = t.grant(ctx) // the next round tries again
		case err == nil && t.Sure():
			t.setSureUntil(asked.Add(t.life))
		}
	}
}

func (t *Turn) setSureUntil(until time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sureUntil = until
}

// Sure reports whether the turn has lasted without a gap. Otherwise another instance may have it.
func (t *Turn) Sure() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Now().Before(t.sureUntil)
}

// Release lets the next instance restart. A turn that is not Sure is left to expire, because its
// lease may be that of another instance.
func (t *Turn) Release() {
	t.cancel()
	t.ended.Wait()
	if t.Sure() {
		ctx, cancel := context.WithTimeout(t.client.Ctx(), callWithin)
		defer cancel()
		_, _ = t.client.Revoke(ctx, t.id) // otherwise it expires
	}
	t.setSureUntil(time.Time{})
}
