package rollout

import (
	"cmp"
	"fmt"
	"math"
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
	maxCauseBytes = 600
)

// store is what the instance knows of the keys of its service.
type store struct {
	roster  *roster.Roster // nil until the first one has come
	address string

	readDenied  error
	writeDenied error
	failed      bool // the last call has failed
	errors      int  // in a row
	notUntil    time.Time

	sent      *Write        // the write that is under way
	rejected  *Write        // the last one, if it was too late
	written   roster.Record // the last one that the store has taken; zero if that is in doubt
	writtenAt int64         // its revision
	serial    int64
	hasRecord bool // a write of this process has succeeded
}

func (s *store) denied() error { return cmp.Or(s.readDenied, s.writeDenied) }

func (e RosterRead) happen(in *Instance) {
	s := &in.store
	if s.address == "" && in.program.healthyAt.IsZero() {
		in.inherit(e.Roster.Find(e.Address))
	}
	s.roster, s.address, s.readDenied = e.Roster, e.Address, nil
}

// inherit keeps the instance lost until it is ready. A program that crashes again and again is
// starting for most of the time.
func (in *Instance) inherit(last *roster.Entry) {
	if last == nil || last.Unreadable != nil || last.WasStopped() {
		return
	}
	in.reason = cmp.Or(in.reason, last.Reason, roster.Vanished)
	in.cause = cmp.Or(in.cause, last.Cause)
}

func (e RosterDenied) happen(in *Instance) { in.store.roster, in.store.readDenied = nil, e.Err }

func (Disconnected) happen(in *Instance) {
	s, k := &in.store, &in.known
	s.roster, s.sent, s.rejected, s.written, s.writtenAt = nil, nil, nil, roster.Record{}, 0
	k.latest, k.newest, in.leader = nil, nil, leader{}
	clear(k.byRevision)
}

// The key may still be there, as after an outage. A write moves it to a new lease in time.
func (LeaseLost) happen(in *Instance) { in.store.written = roster.Record{} }

func (e Written) happen(in *Instance) {
	s := &in.store
	sent := s.sent
	s.sent = nil
	if e.Denied || e.Err == nil {
		s.writeDenied = e.Err
	}
	switch {
	case e.Err != nil:
		in.noteStoreFailure()
	case e.Revision == 0:
		s.rejected, s.failed = sent, false
	default:
		s.written, s.writtenAt, s.hasRecord = sent.Record, e.Revision, true
		s.failed, s.errors = false, 0
	}
}

func (in *Instance) noteStoreFailure() {
	s := &in.store
	s.failed, s.written, in.leader = true, roster.Record{}, leader{}
	s.notUntil = in.now.Add(clock.Backoff(firstStorePause, maxStorePause, s.errors))
	s.errors++
}

// online reports whether the instance may stop its program for other settings.
func (in *Instance) online() bool { return !in.cfg.Service || !in.store.failed }

// hasValidState reports whether the roster has a state that the instance can follow.
func (in *Instance) hasValidState() bool {
	r := in.store.roster
	return r != nil && r.Stored.ID != "" && !in.stateIsFromBackup()
}

// stateIsFromBackup also notices a restore of etcd, which has no ID of its history: the revisions
// of a state never fall.
func (in *Instance) stateIsFromBackup() bool {
	r, known, local := in.store.roster, in.course.state, in.known.copy
	s := r.Stored.State
	return s.IsFromBackup(r.At) || (s.ID == known.ID && s.Target < known.Target) ||
		(s.ID == local.Rollout && s.Stable < revisionOf(local.Settings))
}

// rosterBeforeRecord leaves no earlier process alive at the address of this one.
func (in *Instance) rosterBeforeRecord() *roster.Roster {
	s := &in.store
	mine := s.roster.Find(s.address)
	if s.hasRecord || (mine != nil && mine.Process == in.cfg.Process) {
		return s.roster
	}
	return s.roster.WithoutProcessAt(s.address)
}

// recordIsStored reports whether the store has what the instance has to say now.
func (in *Instance) recordIsStored() bool {
	s := &in.store
	stored := s.written
	stored.Serial, stored.Since = 0, time.Time{}
	return s.sent == nil && stored == in.record()
}

// publish writes the record if the store has another one, and the state if that is due.
func (in *Instance) publish() {
	s, r := &in.store, in.store.roster
	if r == nil {
		return
	}
	// A lease may be lost, a key deleted, or an old write arrive late. But another process with
	// this address keeps the record: to take it back would never end.
	current, mine := r.At.Revision >= s.writtenAt, r.Find(s.address)
	dead := current && (mine == nil || !mine.Live())
	stale := current && !dead && mine.Process == in.cfg.Process && mine.Serial != s.written.Serial
	stored := in.recordIsStored() && !dead && !stale

	write := Write{Revive: dead || !s.hasRecord}
	if in.cfg.Follows {
		next, ok := in.nextState(stored)
		if !ok {
			return
		}
		write.Seen = r
		if next != r.Stored.State && current {
			write.State = &next
		}
	}
	if (stored && write.State == nil) || s.sent != nil || in.awaitsRoster() ||
		!in.reached(s.notUntil) {
		return
	}
	write.Record = in.stamped(in.record())
	s.sent, s.rejected = &write, nil
	in.do(write)
}

// nextState returns the stored state, unless it is for this instance to change it. Without ok, the
// instance cannot write anything yet.
func (in *Instance) nextState(recordIsStored bool) (next roster.State, ok bool) {
	r := in.store.roster
	switch {
	case r.Stored.Unreadable != nil:
		return r.Stored.State, true
	case r.Stored.ID == "":
		return roster.Founded(in.author(), r.At), true
	case in.stateIsFromBackup():
		return roster.AfterRestore(in.author(), r.At), true
	case in.phase == roster.Pending || !in.store.hasRecord:
		if !in.course.current {
			return next, false
		}
		return in.stateAtStart(), true
	case r.Leader == nil || r.Leader.Process != in.cfg.Process:
		in.leader = leader{}
	default:
		// Its own failure must be in the roster before it judges that.
		next = in.lead(r)
		if recordIsStored {
			return next, true
		}
	}
	return r.Stored.State, true
}

// author differs for each write: a cluster that is emptied twice has the same revisions again.
func (in *Instance) author() string { return fmt.Sprint(in.cfg.Process, ".", in.store.serial) }

// awaitsRoster reports whether the roster still lacks what has overtaken the last write.
func (in *Instance) awaitsRoster() bool {
	last, r := in.store.rejected, in.store.roster
	return last != nil && last.Seen.Stored.Modified == r.Stored.Modified &&
		(last.State == nil || last.Seen.At == r.At)
}

// mayWriteLastRecord leaves the record of another process that still runs.
func (in *Instance) mayWriteLastRecord() bool {
	s := &in.store
	if s.hasRecord || s.sent != nil || s.roster == nil {
		return s.hasRecord || s.sent != nil
	}
	other := s.roster.Find(s.address)
	return in.reason == roster.StartFailed && (other == nil || !other.Live())
}

func (in *Instance) stamped(r roster.Record) roster.Record {
	in.store.serial++
	r.Serial, r.Since = in.store.serial, in.since
	return r
}

// record returns what the instance has to say about itself now, without Serial and Since.
func (in *Instance) record() roster.Record {
	c, p := &in.course, &in.program
	r := roster.Record{Machine: in.cfg.Machine, Process: in.cfg.Process, Phase: in.phase,
		Reason: in.reason, Cause: shorten(in.cause), Drained: in.listing.drained}
	runs := p.settings
	if in.phase == roster.Pending && in.chosen {
		r.Phase, runs = roster.Starting, in.choice
	}
	r.Runs = stampOf(runs)
	if in.phase == roster.Serving {
		r.Ready, r.Proven = p.ready, p.proven
		r.StartSeconds = int(math.Ceil(p.startTook.Seconds()))
	}
	if c.wanted != nil {
		r.Rollout, r.Wants, r.Ahead = c.state.ID, c.wanted.Stamp, in.isAhead(runs)
		r.Turn, r.Failure = in.trial.endedTurn, cmp.Or(in.trial.failure, c.refusal)
		r.AsksTry = p.state == running && c.turn == nil && in.wantsTry(runs, c.state)
	}
	return r
}

func shorten(cause string) string {
	if len(cause) <= maxCauseBytes {
		return cause
	}
	return strings.ToValidUTF8(cause[:maxCauseBytes], "") + "..."
}
