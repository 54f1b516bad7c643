package service

import (
	"cmp"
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

// records reads the keys of a service, and writes the record of this instance and the state.
type records struct {
	d      *driver
	prefix string
	key    string

	// These belong to the goroutine of Run.
	lease      client.LeaseID // of the record in the store; 0 if there is none
	toldDenied bool
	stateLease client.LeaseID // that is being renewed
	stopRenew  context.CancelFunc

	writing    chan struct{} // its one place is taken during a write, and guards the sessions
	kept       *concurrency.Session
	alive      *concurrency.Session
	unattached bool // the lease of alive has no key yet
}

func newRecords(d *driver) *records {
	prefix := roster.Prefix(d.entry.Service())
	return &records{d: d, prefix: prefix, key: prefix + d.entry.Addr(),
		writing: make(chan struct{}, 1), stopRenew: func() {}}
}

// follow gives the instance each new roster. One that takes no changes needs only its own keys.
func (r *records) follow(session context.Context) {
	d := r.d
	keys := follow.Prefix(r.prefix)
	if !d.Follows {
		keys = follow.Range{From: r.key, To: r.key + roster.AliveSuffix + "\x00"}
	}
	f := source.RecordFollower(d.client, keys)
	reader, listed, failures := roster.Reader{Service: d.entry.Service()}, false, 0
	for update, err := range f.Updates(client.WithRequireLeader(session)) {
		switch {
		case session.Err() != nil, retry.IsTransient(err):
		case err != nil:
			d.postIn(session, func() { d.step(rollout.RosterDenied{Err: r.tellOfRefusal(err)}) })
			pause(session, err, failures)
			failures++
		case update.Listed && listed:
			d.postIn(session, d.beginSessionAgain)
			return
		case update.Listed || len(update.Changes) > 0 || failures > 0:
			listed, failures = true, 0
			read := rollout.RosterRead{Roster: source.ReadRecords(&reader, update, f.Position()),
				Address: d.entry.Addr()}
			d.postIn(session, func() {
				for _, c := range update.Changes {
					if string(c.KV.Key) == r.key {
						r.lease = client.LeaseID(c.KV.Lease)
					}
				}
				r.renewState(client.LeaseID(read.Roster.Stored.Lease))
				d.step(read)
			})
			r.gatherWrites(session, read.Roster)
		}
	}
}

// gatherWrites lets an instance of a large service take several writes at once. Each roster costs
// time for each instance, and only the leader needs each of them.
func (r *records) gatherWrites(session context.Context, last *roster.Roster) {
	mine := last.Find(r.d.entry.Addr())
	if mine != nil && mine != last.Leader {
		wait := min(time.Duration(len(last.Entries))*pausePerEntry, maxGatherPause)
		_ = clock.Sleep(session, wait) // the follower sees the end
	}
}

// renewState keeps the state for as long as an instance runs.
func (r *records) renewState(lease client.LeaseID) {
	if lease == r.stateLease {
		return
	}
	r.stopRenew()
	ctx, cancel := context.WithCancel(r.d.ctx)
	r.stateLease, r.stopRenew = lease, cancel
	c := r.d.client
	r.d.workers.Go(func() {
		for lease != client.NoLease && ctx.Err() == nil {
			renewals, err := c.KeepAlive(ctx, lease)
			for err == nil && <-renewals != nil {
			}
			_ = clock.Sleep(ctx, time.Minute) // after an outage. The loop sees the end
		}
	})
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
	d, session, lease := r.d, r.d.session, r.lease
	d.workers.Go(func() {
		select {
		case r.writing <- struct{}{}:
		case <-session.Done(): // the last record keeps the place
			return
		}
		ctx, cancel := context.WithTimeout(session, d.CallTimeout)
		revision, err := r.put(ctx, w, lease)
		cancel()
		<-r.writing
		d.postIn(session, func() {
			denied := errors.Is(err, rpctypes.ErrPermissionDenied)
			// A quota or a full database also lasts until a person helps.
			if err != nil && !retry.IsTransient(err) && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
				err = r.tellOfRefusal(err)
			}
			d.step(rollout.Written{Revision: revision, Err: err, Denied: denied})
		})
	})
}

// put returns the revision of the write, or 0 if another write has come first.
func (r *records) put(ctx context.Context, w rollout.Write, lease client.LeaseID) (int64, error) {
	if err := r.keepLeases(ctx, lease); err != nil {
		return 0, err
	}
	c, stateKey := r.d.client, r.prefix+roster.StateName
	var guards []client.Cmp
	puts := []client.Op{client.OpPut(r.key, w.Record.Encode(), client.WithLease(r.kept.Lease()))}
	if w.Revive || r.unattached {
		puts = append(puts,
			client.OpPut(r.key+roster.AliveSuffix, "", client.WithLease(r.alive.Lease())))
	}
	if w.Seen != nil {
		guards = append(guards, client.Compare(client.ModRevision(stateKey), "=",
			w.Seen.Stored.Modified))
	}
	var granted client.LeaseID
	if w.State != nil {
		if w.Seen.Stored.Lease == 0 {
			grant, err := c.Grant(ctx, int64(roster.StateRetention.Seconds()))
			if err != nil {
				return 0, err
			}
			granted = grant.ID
		}
		guards = append(guards,
			client.Compare(client.ModRevision(r.prefix).WithPrefix(), "<", w.Seen.At.Revision+1))
		puts = append(puts, client.OpPut(stateKey, w.State.Encode(),
			client.WithLease(cmp.Or(granted, client.LeaseID(w.Seen.Stored.Lease)))))
	}

	response, err := c.Txn(ctx).If(guards...).Then(puts...).Commit()
	unused := errors.Is(err, rpctypes.ErrPermissionDenied) || (err == nil && !response.Succeeded)
	if granted != client.NoLease && unused {
		_, _ = c.Revoke(ctx, granted) // otherwise it expires
	}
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
