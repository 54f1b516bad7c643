package service

import (
	"cmp"
	"context"
	"iter"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// A session follows the settings and the records. It ends when one of them has to be listed again,
// as after a restore. So the instance never compares the revisions of two histories.

func (d *driver) beginSession() {
	session, end := context.WithCancel(d.ctx)
	d.session, d.endSession = session, end
	if origin := d.origin; d.Follows {
		d.workers.Go(func() {
			d.followSettings(session, d.Source.Follow(session, d.client, origin))
		})
	}
	if d.records != nil {
		d.records.lease = client.NoLease // the list of the records shows whether it still has one
		d.workers.Go(func() { d.records.follow(session) })
		d.workers.Go(func() { d.watchMark(session) })
	}
}

// watchMark shows the members that a mark would drain this instance, also while it is not listed.
// They offer no drain without that: the callers of other layouts would take a mark for an instance.
func (d *driver) watchMark(session context.Context) {
	if cmp.Or(d.Listing.Layout, keylayout.Endpoints) != keylayout.Endpoints {
		return
	}
	mark := d.entry.Service() + "/" + d.entry.Addr() + keylayout.DrainSuffix
	for range d.client.Watch(session, mark) { // the registration reads the mark by itself
	}
}

func (d *driver) beginSessionAgain() {
	d.endSession()
	d.beginSession()
	d.step(rollout.Disconnected{})
}

// postIn is post for a result that counts only in its session.
func (d *driver) postIn(session context.Context, do func()) {
	d.post(func() {
		if session.Err() == nil {
			do()
		}
	})
}

func (d *driver) followSettings(
	session context.Context, readings iter.Seq2[source.Reading, error],
) {
	first, failures := true, 0
	for reading, err := range readings {
		switch {
		case session.Err() != nil:
			return
		case err == nil && reading.Listed && !first && d.Listing != nil:
			d.postIn(session, d.beginSessionAgain)
			return
		case err == nil:
			first, failures = false, 0
			d.postIn(session, func() {
				d.noteReading(reading)
				d.step(rollout.SettingsRead{Settings: reading.Settings})
			})
			continue
		case failures == 0:
			d.say("cannot read the settings, so the program keeps those that it has: %v", err)
		}
		if !retry.IsTransient(err) {
			d.post(func() { d.copy.removeIfRefused(err) })
			pause(session, err, failures)
		}
		failures++
	}
}

func (d *driver) noteReading(r source.Reading) {
	d.origin = r.Origin
	d.copy.note(r)
}

func (d *driver) recall(session context.Context, a rollout.Recall) {
	for failures := 0; session.Err() == nil; failures++ {
		ctx, cancel := context.WithTimeout(session, d.CallTimeout)
		settings, err := d.Source.Recall(ctx, d.client, a.Revision, a.Newest)
		cancel()
		if err == nil {
			answer := rollout.Recalled{Revision: a.Revision, Settings: settings}
			d.postIn(session, func() { d.step(answer) })
			return
		}
		if failures == 0 && session.Err() == nil {
			d.say("cannot read the settings of revision %d: %v", a.Revision, err)
		}
		pause(session, err, failures)
	}
}
