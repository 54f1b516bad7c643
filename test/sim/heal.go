package sim

import (
	"bytes"
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Faulty memory changes a record in a member's database. The members notice that their hashes
// differ, and raise the CORRUPT alarm. An operator then heals the member that has it.

var (
	goodValue = []byte("seen") // of the key that readPast puts and no client reads
	badValue  = []byte("SEEN")

	errNoImage = errors.New("the member sends no database")
	errGivenUp = errors.New("the operator gives up")
)

// healChunk is how many entries a heal applies at once.
const healChunk = 20

// spoilRecord changes an old record in the database of a member. There is one such member at a
// time: if most members were wrong, nobody could tell.
func (s *system) spoilRecord() {
	m := s.faultTarget()
	for _, x := range s.members {
		if x.wrong && (!x.up || x.isSpoilt()) {
			return
		}
		x.wrong = false
	}
	if m == nil || m.failed || m.retiring ||
		len(m.machine.View().Cluster.ConfState().GetVoters()) < 3 {
		return
	}
	eng, batch, n := m.machine.Engine(), m.machine.Engine().NewBatch(), 0
	must(eng.Scan(engine.Key, nil, nil, func(k, v []byte) bool {
		rev, _, err := wire.ParseRevKey(k)
		must(err)
		latest := m.machine.View().KV.Get("look")
		if n == 0 && bytes.HasSuffix(v, goodValue) && latest != "" &&
			latest.ModRevision() != rev.Main && rev.Main > m.machine.View().KV.CompactRev() {
			batch.Set(engine.Key, k, bytes.Replace(v, goodValue, badValue, 1))
			n++
		}
		return true
	}))
	if n > 0 {
		must(eng.Commit(batch))
		m.wrong = true
		s.rep.Spoilt++
		s.w.note("a record of %v is wrong", m)
	}
}

// isSpoilt reports whether a wrong record is in the member's database.
func (m *member) isSpoilt() bool {
	if m.s.rep.Spoilt == 0 || m.machine == nil {
		return false
	}
	found := false
	must(m.machine.Engine().Scan(engine.Key, nil, nil, func(_, v []byte) bool {
		found = bytes.Contains(v, badValue)
		return !found
	}))
	return found
}

// spoilt returns the running member whose database has a wrong record, or nil.
func (s *system) spoilt() *member {
	for _, m := range s.running() {
		if m.isSpoilt() {
			return m
		}
	}
	return nil
}

// operate is an operator who heals the members that have a CORRUPT alarm. It repeats itself.
func (s *system) operate() {
	s.w.after(s.w.between(100*time.Millisecond, time.Second), s.operate)
	for _, a := range s.truth.machine.View().Alarms {
		m := s.member(uint64(a.Member))
		if m == nil {
			m = s.spoilt() // nobody knew which member it is
		}
		switch {
		case m == nil || m.stopped:
			s.endAlarm(a)
		case !s.truth.machine.View().Corrupt(a.Member) && s.spoilt() == nil:
			s.endAlarm(a) // it stops the whole cluster, and no heal ends such an alarm
		default:
			s.heal(m)
		}
	}
	if m := s.spoilt(); s.settling && m != nil {
		s.heal(m)
	}
}

// heal begins to heal a member. First another one has to lead.
func (s *system) heal(m *member) {
	switch {
	case !m.up || m.healing || m.failed || m.stopping:
	case m.leadTerm != 0:
		m.enter(m.life, func() error { return m.moveLeader(0) })
	default:
		m.enter(m.life, m.heal)
	}
}

// endAlarm proposes the end of an alarm.
func (s *system) endAlarm(a machine.Alarm) {
	if l := s.leader(); l != nil && !l.failed && !l.stopping {
		l.enter(l.life, func() error {
			l.propose(wire.KindAlarm, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE,
				MemberID: uint64(a.Member), Alarm: a.Type}, nil)
			return l.pump()
		})
	}
}

// heal carries out the steps of a integrity.Heal. The operator may give up after any of them.
func (m simulated) heal() error {
	m.healing = true
	m.w.note("%v heals", m)
	h := integrity.NewHeal(integrity.HealConfig{ID: m.id.ID, Leader: m.lead, Chunk: healChunk,
		RemovesInUse: m.s.sabotage.Replica.HealRemovesInUse}, m.machine.View())
	release := m.shared.HoldLog()
	var next func(error)
	next = func(err error) {
		if m.failed || m.databaseFailed {
			h.GiveUp(errDatabase)
		} else if m.w.chance(3) && !m.s.settling {
			h.GiveUp(errGivenUp)
		}
		if h.Next(m.machine.View(), err); h.Step == integrity.HealDone {
			release()
		}
		m.healStep(h, next)
	}
	m.healStep(h, next)
	return nil
}

// healStep carries out one step, and calls done with its result. Steps of a pause take no time.
func (m *member) healStep(h *integrity.Heal, done func(error)) {
	switch mc := h.Database; h.Step {
	case integrity.HealFetch:
		m.fetchImage(h, done)
	case integrity.HealAwait, integrity.HealPause:
		m.onMachine(m.w.span(5*time.Millisecond), func() error { done(nil); return nil })
	case integrity.HealFollow:
		entries, err := h.Entries(m.log)
		if err == nil {
			err = mc.Replay(entries)
		}
		done(err)
	case integrity.HealFlush:
		done(mc.Engine().Flush())
	case integrity.HealUse:
		done(m.databases.Use(mc))
	case integrity.HealReplace:
		must(m.replace(mc))
		m.mayCrash()
		done(nil)
	case integrity.HealCompare:
		healthy := m.s.spoilt() == nil // another member may be healed while the data are compared
		t := m.ticket(func(a replica.Answer) {
			if errors.Is(a.Err, integrity.ErrDataDiffers) && healthy && m.s.spoilt() == nil {
				fail("heal", "%v has healed, and its data differs", m)
			}
			done(a.Err)
		})
		m.onLoop(func() { m.replica.CompareData(m.local(), t) })
	case integrity.HealEndAlarm:
		m.onLoop(func() { m.propose(wire.KindAlarm, h.Alarm(), nil) })
		done(nil)
	case integrity.HealFail:
		m.databaseFailed = true
		m.fail(false, h.Err)
		done(nil)
	case integrity.HealRemove:
		m.remove(mc)
		done(nil)
	case integrity.HealDone:
		m.healed(h.Err)
	}
}

// healed notes the end of a heal.
func (m *member) healed(err error) {
	m.healing = false
	m.w.note("%v has healed: %v", m, err)
	if err == nil {
		m.s.rep.Healed++
	}
}

// fetchImage makes a database of that of the heal's source.
func (m *member) fetchImage(h *integrity.Heal, done func(error)) {
	from := m.s.member(uint64(h.Source.ID))
	if !from.up || from.isSpoilt() || !m.s.net.connected(m, from) || from.machine.Applied() == 0 {
		done(errNoImage)
		return
	}
	img := from.image(snapshot.Form{Stream: true})
	t := m.ticket(func(a replica.Answer) {
		if a.Err != nil {
			done(a.Err)
			return
		}
		m.later(m.w.span(100*time.Millisecond), func() (err error) {
			m.mayCrash()
			file := bytes.NewReader(img.file)
			h.Database, err = m.databases.Receive(context.Background(), img.index, file)
			m.replica.SnapshotReceived(nil)
			done(err)
			return m.pump()
		})
	})
	m.onLoop(func() { m.replica.OfferSnapshot(t, nil) })
}
