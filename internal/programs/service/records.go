package service

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

const (
	// maxAliveTTL bounds how long an instance that has died holds the turn.
	maxAliveTTL = time.Minute
	// endTimeout limits the last write. Without it, the instance counts as vanished.
	endTimeout = 2 * time.Second
	// See gatherWrites. The pause is short beside a turn, which takes at least 3 s.
	pausePerEntry  = 500 * time.Microsecond
	maxGatherPause = time.Second
)

var (
	errChangedAgain = errors.New("the settings have changed again")
	errUnchecked    = errors.New("the settings cannot be read")
)

// records reads the records of a service, and writes that of this instance.
type records struct {
	d      *driver
	prefix string
	key    string

	// These belong to the goroutine of Run.
	lease      client.LeaseID // of the record in the store; 0 if there is none
	toldDenied bool

	writing    chan struct{} // its one place is taken during a write, and guards the sessions
	kept       *concurrency.Session
	alive      *concurrency.Session
	unattached bool // the lease of alive has no key yet
}

func newRecords(d *driver) *records {
	prefix := roster.Prefix(d.entry.Service())
	return &records{d: d, prefix: prefix, key: prefix + d.entry.Addr(),
		writing: make(chan struct{}, 1)}
}

// follow gives the instance each new roster. One that takes no changes needs only its own keys.
func (r *records) follow() {
	d := r.d
	keys := follow.Prefix(r.prefix)
	if !d.Follows {
		keys = follow.Range{From: r.key, To: r.key + roster.AliveSuffix + "\x00"}
	}
	f := source.RecordFollower(d.client, keys)
	reader, failures := roster.Reader{Service: d.entry.Service()}, 0
	for update, err := range f.Updates(client.WithRequireLeader(d.ctx)) {
		switch {
		case d.ctx.Err() != nil, retry.IsTransient(err):
		case err != nil:
			d.post(func() {
				d.step(rollout.RosterDenied{Err: r.tellOfRefusal(err)})
			})
			d.pause(err, failures)
			failures++
		case update.Listed || len(update.Changes) > 0 || failures > 0:
			failures = 0
			read := rollout.RosterRead{Roster: source.ReadRecords(&reader, update),
				Address: d.entry.Addr(), Listed: update.Listed}
			d.post(func() {
				for _, c := range update.Changes {
					if string(c.KV.Key) == r.key {
						r.lease = client.LeaseID(c.KV.Lease)
					}
				}
				d.step(read)
			})
			r.gatherWrites(read.Roster)
		}
	}
}

// gatherWrites lets a bystander in a large service take several writes at once. Each roster costs
// time for each instance, and only those at the turn need each one.
func (r *records) gatherWrites(last *roster.Roster) {
	if mine := last.Find(r.d.entry.Addr()); mine != nil && mine != last.Next && !mine.InTurn() {
		pause := min(time.Duration(len(last.Entries))*pausePerEntry, maxGatherPause)
		_ = clock.Sleep(r.d.ctx, pause) // the follower sees the end
	}
}

// tellOfRefusal returns the error with its remedy.
func (r *records) tellOfRefusal(err error) error {
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		err = fmt.Errorf("the user needs the permission readwrite for the prefix %q", r.prefix)
	}
	switch {
	case r.toldDenied:
	case r.d.Follows:
		r.d.say("warning: --watch will not restart the program for a change, because the instance "+
			"has no record: %v", err)
	default:
		r.d.say("the instance has no record of its state: %v", err)
	}
	r.toldDenied = true
	return err
}

func (r *records) write(w rollout.Write) {
	d, lease := r.d, r.lease
	r.writing <- struct{}{} // the last write has given its place back before its answer
	d.workers.Go(func() {
		ctx, cancel := context.WithTimeout(d.ctx, d.CallTimeout)
		revision, err := r.put(ctx, w, lease)
		cancel()
		<-r.writing
		d.post(func() {
			denied := errors.Is(err, rpctypes.ErrPermissionDenied)
			if denied {
				err = r.tellOfRefusal(err)
			}
			d.step(rollout.Written{Revision: revision, Err: err, Denied: denied})
		})
	})
}

// put returns the revision of the write, or 0 for a claim that is too late.
func (r *records) put(ctx context.Context, w rollout.Write, lease client.LeaseID) (int64, error) {
	c := r.d.client
	var guards []client.Cmp
	if w.Claim > 0 {
		// The watch of the settings may lag, and the last turn may have ended after an undo.
		now, err := r.d.Source.Read(ctx, c)
		if err != nil {
			return 0, errUnchecked // the follower of the settings tells the cause
		}
		if !now.Settings.Stamp.Same(w.Record.Wants) {
			return 0, errChangedAgain
		}
		guards = append(guards,
			client.Compare(client.ModRevision(r.prefix).WithPrefix(), "<", w.Claim+1))
	}

	if err := r.keepLeases(ctx, lease); err != nil {
		return 0, err
	}
	puts := []client.Op{client.OpPut(r.key, w.Record.Encode(), client.WithLease(r.kept.Lease()))}
	if w.Revive || r.unattached {
		puts = append(puts,
			client.OpPut(r.key+roster.AliveSuffix, "", client.WithLease(r.alive.Lease())))
	}
	response, err := c.Txn(ctx).If(guards...).Then(puts...).Commit()
	switch {
	case errors.Is(err, rpctypes.ErrLeaseNotFound): // before the next renewal has shown it
		r.kept.Orphan()
		r.alive.Orphan()
		return 0, err
	case err != nil || !response.Succeeded:
		return 0, err
	}
	r.unattached = false
	return response.Header.GetRevision(), nil
}

// keepLeases begins the sessions that are missing. The record keeps the lease that it has, or a
// program that crashes again and again would leave one behind each time.
func (r *records) keepLeases(ctx context.Context, lease client.LeaseID) (err error) {
	if r.kept == nil || r.kept.Ctx().Err() != nil {
		if r.kept, err = r.newSession(ctx, roster.Retention, lease); err != nil {
			return err
		}
	}
	if r.alive == nil || r.alive.Ctx().Err() != nil {
		r.alive, err = r.newSession(ctx, min(r.d.Listing.TTL, maxAliveTTL), client.NoLease)
		r.unattached = true
	}
	return err
}

func (r *records) newSession(
	ctx context.Context, ttl time.Duration, lease client.LeaseID,
) (*concurrency.Session, error) {
	s, err := concurrency.NewSession(r.d.client, concurrency.WithStartContext(ctx),
		concurrency.WithTTL(int(ttl.Seconds())), concurrency.WithLease(lease))
	if err != nil {
		return nil, err
	}
	r.d.workers.Go(func() {
		<-s.Done() // at the latest with the client
		if errors.Is(context.Cause(s.Ctx()), concurrency.ErrSessionExpired) {
			r.d.tell(rollout.LeaseLost{})
		}
	})
	return s, nil
}

// end writes the last record, which stays until its lease ends.
func (r *records) end(last roster.Record) {
	ctx, cancel := context.WithTimeout(r.d.ctx, endTimeout)
	defer cancel()
	select {
	case r.writing <- struct{}{}:
	case <-ctx.Done():
		return
	}
	_, _ = r.put(ctx, rollout.Write{Record: last}, r.lease) // nobody is left to try again
	if r.alive != nil {
		_, _ = r.d.client.Revoke(ctx, r.alive.Lease()) // otherwise it expires
	}
}
