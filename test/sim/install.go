package sim

import (
	"bufio"
	"bytes"
	"context"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
)

// image is a member's database as a file, which is sent as a snapshot.
type image struct {
	index uint64
	file  []byte
}

// image returns the member's present database.
func (m *member) image(form snapshot.Form) *image {
	records := m.machine.Engine().View()
	defer records.Release()
	var b bytes.Buffer
	must(snapshot.WriteState(context.Background(), &b, records, form))
	return &image{m.machine.View().Applied, b.Bytes()}
}

func (img *image) isStream() bool {
	stream, err := snapshot.IsStream(bufio.NewReader(bytes.NewReader(img.file)))
	must(err)
	return stream
}

// formFor returns the form of a snapshot for another member.
func (m *member) formFor(to *member) snapshot.Form {
	return snapshot.Form{Stream: !m.etcd() && !to.etcd()}
}

// sendImage sends a snapshot: the message and its database.
func (m *member) sendImage(msg *raftpb.Message, img *image) {
	data, err := proto.Marshal(msg)
	must(err)
	to := m.s.member(msg.GetTo())
	m.truth().sent(m, msg)
	m.w.note("%v sends %v a snapshot at index %d", m, to, img.index)
	took := m.w.between(5*time.Millisecond, 300*time.Millisecond)
	if m.w.chance(10) {
		took = m.w.between(time.Second, 4*time.Second)
	}
	// A change of leader now means that the snapshot's message arrives with an old term.
	if m.w.chance(15) && !m.s.settling {
		m.w.after(m.w.span(took), m.s.transfer)
		m.w.after(m.w.span(took), m.s.transfer)
	}
	reported := false
	report := func(ok bool) func() error {
		return func() error {
			if reported {
				return nil
			}
			reported = true
			return m.imageSent(to, ok)
		}
	}
	// No rule keeps a wrong database from being sent before it is found out.
	if m.isSpoilt() || m.w.chance(m.s.plan.cutImages) {
		m.w.note("the transfer of the snapshot breaks off")
		if !img.isStream() || m.isSpoilt() {
			m.later(m.w.span(took), report(false))
			return
		}
		img = &image{img.index, img.file[:len(img.file)-1-m.w.rng.IntN(len(img.file)/2)]}
	}
	arrive := func(arrived func(ok bool)) {
		link := m.s.net.link(m, to)
		if link.cut > 0 || !to.up {
			arrived(false)
			return
		}
		to.enter(to.life, func() error { return to.receiveImage(img, data, arrived) })
	}
	m.later(took, func() error {
		// The receiver answers the sender. After a second without an answer the connection counts
		// as broken.
		arrive(func(ok bool) { m.later(m.w.span(5*time.Millisecond), report(ok)) })
		m.later(time.Second, report(false))
		return nil
	})
	if m.w.chance(m.s.plan.repeatImage) {
		m.w.after(took+m.w.span(3*time.Second), func() { arrive(func(bool) {}) })
	}
}

// receiveImage handles a snapshot from another member. If the replica wants it, the member makes a
// second database beside the one in use. Raft gets the message when that database is durable.
func (m simulated) receiveImage(img *image, data []byte, done func(ok bool)) error {
	msg := &raftpb.Message{}
	if err := proto.Unmarshal(data, msg); err != nil {
		return err
	}
	t := m.ticket(func(a replica.Answer) {
		if !a.Found {
			done(a.Err == nil)
			return
		}
		m.later(m.w.span(20*time.Millisecond), func() error {
			m.prepare(img, msg, done)
			return nil
		})
	})
	m.onLoop(func() { m.replica.OfferSnapshot(t, msg) })
	return nil
}

// prepare makes a database of an image and then gives the message to the replica.
func (m *member) prepare(img *image, msg *raftpb.Message, done func(ok bool)) {
	m.mayCrash()
	mc, err := datadir.ReceiveSnapshot(context.Background(), m.databases, msg.GetSnapshot(),
		bytes.NewReader(img.file))
	if err != nil {
		m.w.note("%v cannot make a database of a snapshot: %v", m, err)
		msg = nil
	} else {
		m.received[img.index] = mc
	}
	m.mayCrash()
	m.later(m.w.span(5*time.Millisecond), func() error {
		done(msg != nil)
		m.replica.SnapshotReceived(msg)
		return m.pump()
	})
}

// mayCrash lets the member crash soon, in some runs.
func (m *member) mayCrash() {
	switch {
	case !m.w.chance(m.s.plan.crashImage) || m.s.settling:
	case m.w.chance(50):
		m.crashAtWork()
	default:
		m.later(m.w.span(40*time.Millisecond), func() error { panic(crashed{m}) })
	}
}

// discard closes the database of a snapshot that the replica does not need.
func (m *member) discard(index uint64) {
	if mc := m.received[index]; mc != nil {
		m.s.rep.Unused++
		m.w.note("%v discards the snapshot at index %d", m, index)
		delete(m.received, index)
		m.later(m.w.span(20*time.Millisecond), func() error { m.remove(mc); return nil })
	}
}

// beginInstall takes the database of a snapshot, which is durable already.
func (m *member) beginInstall(index uint64) {
	m.incoming = m.received[index]
	if m.incoming == nil {
		fail("member",
			"%v: raft wants to install the snapshot at index %d, but there is no database for it",
			m, index)
	}
	delete(m.received, index)
	m.installing = index
}

// installed puts the database of a snapshot into use, and goes on with next.
func (m *member) installed(next func() error) error {
	meta := m.inProgress[0].Snapshot.GetMetadata()
	mc := m.incoming
	if err := m.databases.Use(mc); err != nil {
		m.fail(true, err)
		return nil
	}
	m.incoming, m.installing = nil, 0
	if err := m.replace(mc); err != nil {
		return err
	}
	m.s.rep.Snapshots++
	m.notified = meta.GetIndex()
	m.onLoop(func() { m.conf, m.confSince = meta.GetConfState(), m.w.now })
	return next()
}
