package rollout

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

const (
	// The pause after a call that has failed grows between these.
	firstStorePause = 250 * time.Millisecond
	maxStorePause   = 5 * time.Second
	// maxCauseBytes bounds a text in a record, which all instances get.
	maxCauseBytes = 500
)

// store is what the instance knows of the records.
type store struct {
	roster  *roster.Roster // nil until the first one has come
	address string

	readDenied  error
	writeDenied error

	written   roster.Record // the last one that was sent, without Serial and Since
	since     time.Time
	serial    int64
	confirmed bool  // the store has taken it
	writtenAt int64 // at this revision
	writing   bool
	overtaken bool // the answer to that write may come from before a restore

	mayClaim  bool  // it is first in the queue, and the turn is free
	claimedAt int64 // the revision of the roster of the last claim
	claiming  bool
	queuedAt  time.Time // since, before the claim

	errors   int // in a row
	notUntil time.Time
}

func (e RosterRead) happen(in *Instance) {
	s := &in.store
	s.roster, s.address, s.readDenied = e.Roster, e.Address, nil
	if e.Listed { // the revision may have gone back
		s.writtenAt, s.claimedAt, s.overtaken = min(s.writtenAt, e.Roster.Revision), 0, s.writing
		mine := e.Roster.Find(e.Address)
		s.confirmed = s.confirmed && mine != nil && mine.Process == in.cfg.Process
	}
	if in.failure != nil && in.failure.Instance == "" { // it has failed before it knew its address
		named := *in.failure
		named.Instance = e.Address
		in.failure = &named
	}
}

func (e RosterDenied) happen(in *Instance) { in.store.roster, in.store.readDenied = nil, e.Err }

// The key may still be there, as after an outage. A write moves it to a new lease in time.
func (LeaseLost) happen(in *Instance) { in.store.confirmed = false }

func (e Written) happen(in *Instance) {
	s := &in.store
	claimed := s.claiming && e.Revision > 0
	s.writing, s.claiming, s.confirmed = false, false, e.Revision > 0
	if e.Denied || e.Err == nil {
		s.writeDenied = e.Err
	}
	switch {
	case s.overtaken:
		s.overtaken, s.confirmed = false, false
		return
	case e.Err != nil: // after a claim, the next write puts it last in the queue
		s.claimedAt = 0
		in.pauseStore()
		return
	case e.Revision == 0: // the claim has changed nothing
		s.written.Step, s.since, s.confirmed = roster.Waiting, s.queuedAt, true
		s.serial--
		return
	}
	s.writtenAt, s.errors = e.Revision, 0

	// Much may have happened meanwhile. Without a restart, the next write gives the turn back.
	idle := in.program.state == running && in.restart.settings == nil && in.turn == ""
	if claimed && idle && !in.stopAsked && in.outdated() {
		in.excused, in.failures = false, 0
		in.takeChange()
	}
}

func (in *Instance) pauseStore() {
	s := &in.store
	s.notUntil = in.now.Add(clock.Backoff(firstStorePause, maxStorePause, s.errors))
	s.errors++
}

// publish writes the record if the store has another one.
func (in *Instance) publish() {
	s := &in.store
	mayClaim := s.mayClaim
	s.mayClaim = false
	if in.exited || !in.inherited || s.roster == nil || s.writing || in.program.state == absent {
		return
	}

	// A lease may be lost, a key deleted, the cluster restored, or an old write arrive late. But
	// another process with this address keeps the record: to take it back would never end.
	current := s.roster.Revision >= s.writtenAt
	mine := s.roster.Find(s.address)
	dead := current && (mine == nil || !mine.Live())
	stale := current && !dead && mine.Process == in.cfg.Process && mine.Serial != s.serial

	write := Write{Record: in.record(), Revive: dead || s.writtenAt == 0}
	switch {
	case !s.confirmed || dead || stale || write.Record != s.written:
	case mayClaim && current && s.claimedAt != s.roster.Revision:
		s.claiming, s.claimedAt, s.queuedAt = true, s.roster.Revision, s.since
		write.Claim, write.Record.Step, write.Record.Excused = s.claimedAt, roster.Restarting, false
	default:
		return
	}
	if !s.claiming && !in.reached(s.notUntil) {
		return
	}
	s.writing = true
	write.Record = in.stamped(write.Record)
	in.do(write)
}

// stamped notes a record as the last one that was sent, and completes it.
func (in *Instance) stamped(r roster.Record) roster.Record {
	s := &in.store
	if r.State != s.written.State || r.Step != s.written.Step {
		s.since = in.now
	}
	s.written = r
	s.serial++
	r.Serial, r.Since = s.serial, s.since
	return r
}

// record returns what the instance has to say about itself now.
func (in *Instance) record() roster.Record {
	p := &in.program
	r := roster.Record{Machine: in.cfg.Machine, Process: in.cfg.Process, Runs: stampOf(p.settings)}
	r.State, r.Cause = in.state()
	r.Cause, r.Crashes = shorten(r.Cause), in.crashes
	if !in.cfg.Follows {
		return r
	}

	r.Wants, r.Good = stampOf(in.newest), stampOf(in.fallbacks.Good)
	r.Deaths, r.Failure = in.deaths, in.failure
	if p.passed || in.turn == "" { // not before the write that the proof causes anyway
		r.StartSeconds = int(math.Ceil(in.startTook.Seconds()))
	}
	if in.stopAsked || in.exited {
		r.Probation = in.leftProven && p.settings != in.fallbacks.Good
		return r
	}
	r.Step, r.Excused = in.turn, in.excused
	r.Probation = in.onProbation() && in.turn != roster.Returning
	if in.turn == "" {
		r.Step = in.queued
	}
	if r.Step == roster.Held {
		r.Halt = in.halt
	}
	return r
}

// onProbation reports whether the program has new settings, from which it could go back.
func (in *Instance) onProbation() bool {
	s := in.program.settings
	return s != in.fallbacks.Good &&
		slices.ContainsFunc(in.fallbacks.Known, func(known *Settings) bool { return known != s })
}

func (in *Instance) state() (_ roster.State, cause string) {
	p := &in.program
	switch {
	case in.exited && in.stopAsked:
		return roster.Ended, roster.CauseStopped
	case in.exited:
		return roster.Ended, roster.CauseEnded + p.result
	case in.stopAsked:
		return roster.Stopping, ""
	case in.sick:
		return roster.Unhealthy, in.cause
	case !p.wasHealthy, !p.passed && in.onProbation(),
		in.turn == roster.Trying && !in.listing.listed:
		return roster.Starting, in.cause
	case in.listing.drained:
		return roster.Drained, ""
	}
	return roster.Healthy, ""
}

func shorten(cause string) string {
	if len(cause) <= maxCauseBytes {
		return cause
	}
	return strings.ToValidUTF8(cause[:maxCauseBytes], "") + "..."
}
