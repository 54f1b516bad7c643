package sim

import (
	"bytes"
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	maxRequest = 4 << 10
	// noticeDisk is how long a member may take to notice that its disk is full, or has space again.
	noticeDisk = 1500 * time.Millisecond
)

var (
	errRefused = errors.New("the member has refused the command before the log")
	errFailed  = errors.New("the member cannot write")
)

// space is how full a member's disk is.
type space struct {
	diskFull  bool          // another program has filled it, but for 100 MiB
	diskSince time.Duration // when that has changed
	inUse     int64         // bytes of the database at the last measurement
}

// measure tells the replica how much space there is.
func (m *member) measure() {
	free := uint64(1 << 30)
	if m.diskFull {
		free = 100 << 20
	}
	m.measureDatabase()
	m.shared.MeasuredDisk(replica.Disk{Free: free})
}

func (m *member) measureDatabase() {
	m.inUse = m.machine.Engine().Size().InUse
	m.shared.Measured(m.inUse)
}

// admit asks the replica whether it takes a command, and checks the answer.
func (m *member) admit(t *replica.Ticket, c *wire.Command, checked replica.Check) replica.Verdict {
	a := replica.Attempt{ID: c.ID, Peers: m.abilities(), Done: checked, Request: machine.Request{
		Kind: c.Kind, Body: c.Body,
		Identity: auth.Identity{User: c.User, Revision: c.AuthRevision}}}
	if m.failed {
		a.Failed = errFailed
	}
	if len(putKeys(c)) > 0 {
		a.Cost = len(c.Body)
	}
	v := m.shared.Admit(t, &a, m.machine)
	if v.Needs != 0 || m.s.noteRefusal(c.ID, v.Err) || !m.checkSpace(int64(a.Cost), v) {
		return v
	}
	switch harm, err := m.harm(c), v.Err; {
	case err == nil && harm != "":
		fail("admission", "%v admits a command of kind %v, but %s", m, c.Kind, harm)
	case err != nil && harm == "" && !m.stopping:
		fail("admission", "%v refuses a harmless command of kind %v: %v", m, c.Kind, err)
	case err != nil:
		m.s.rep.Refused++
	}
	return v
}

// harm says why a command must not reach the log through this member, or returns "".
func (m *member) harm(c *wire.Command) string {
	_, etcd := m.Etcd()
	size := len(wire.AppendCommand(nil, c))
	if c.Kind == wire.KindV2 {
		size -= machine.RepeatOverhead
	}
	switch {
	case size > maxRequest:
		return "it is too large"
	case m.failed:
		return "the member cannot write"
	case m.shared.Committed() > m.machine.Applied()+m.s.plan.applyGap:
		return "too many entries wait to be applied"
	case !etcd:
		return ""
	case c.Kind == wire.KindV2:
		return "an etcd would lose it"
	}
	for r := range m.machine.View().Limits.All() {
		for _, key := range putKeys(c) {
			if r.Quota() && bytes.HasPrefix(key, r.Name) {
				return "an etcd would ignore its quota"
			}
		}
	}
	return ""
}

// putKeys returns the keys that a command of the simulator's clients may put.
func putKeys(c *wire.Command) (keys [][]byte) {
	switch c.Kind {
	case wire.KindPut:
		var q pb.PutRequest
		must(proto.Unmarshal(c.Body, &q))
		keys = append(keys, q.Key)
	case wire.KindTxn:
		var q pb.TxnRequest
		must(proto.Unmarshal(c.Body, &q))
		for _, op := range q.Success {
			if put := op.GetRequestPut(); put != nil {
				keys = append(keys, put.Key)
			}
		}
	}
	return keys
}

// checkSpace checks what a verdict says about space, unless the disk has changed a moment ago. It
// proposes the alarm that the replica wants, and reports whether the command fits.
func (m *member) checkSpace(cost int64, got replica.Verdict) bool {
	quota, v := m.s.plan.quota, m.machine.View()
	known := m.diskSince == 0 || m.w.now-max(m.diskSince, m.resumed) > noticeDisk
	room := func(n int64) bool { return !m.diskFull && (quota == 0 || m.inUse+n < quota) }
	fits, alarm := got.Err != wire.ErrNoSpace, got.Alarm
	if known && fits != (cost == 0 || room(cost) && !v.NoSpace()) {
		fail("space", "%v: %d bytes fit: %v; quota %d, %+v", m, cost, fits, quota, m.space)
	}
	if fits {
		return true
	}
	m.s.rep.NoSpace++
	raised := slices.Contains(v.Alarms, machine.Alarm{Member: m.id.ID, Type: pb.AlarmType_NOSPACE})
	due := !raised && !m.diskFull && !room(cost) && !room(maxRequest) && !room(quota/4) &&
		!m.shared.Status().SparesEtcd
	if known && due != (alarm != nil) {
		fail("space", "%v proposes the alarm %v; quota %d, %+v", m, alarm, quota, m.space)
	}
	if alarm != nil && !m.s.settling {
		m.s.rep.SpaceAlarms++
		m.propose(wire.KindAlarm, alarm, nil)
	}
	return false
}

// maySetLimit asks the replica whether a limit may be set, and checks the answer.
func (m *member) maySetLimit() bool {
	err := m.shared.MaySetLimit(m.abilities())
	if _, _, doubt := m.WithoutLimits(); doubt != (err != nil) {
		fail("admission", "%v answers %v to a new limit; there may be an etcd: %v", m, err, doubt)
	}
	return err == nil
}

// other returns another member in this member's view for which is returns true.
func (m *member) other(is func(*member) bool) (cluster.ID, bool) {
	for _, x := range m.machine.View().Cluster.Members() {
		if x.ID != m.id.ID && is(m.s.member(uint64(x.ID))) {
			return x.ID, true
		}
	}
	return 0, false
}

func (m *member) abilities() (a replica.Abilities) {
	a.Etcd, _ = m.Etcd()
	a.WithoutLimits, a.Silent, _ = m.WithoutLimits()
	return a
}

// Etcd is that of host.Transport.
func (m *member) Etcd() (cluster.ID, bool) { return m.other((*member).etcd) }

// WithoutLimits is that of host.Transport. A member is silent until its first start.
func (m *member) WithoutLimits() (id cluster.ID, silent, found bool) {
	if id, found = m.Etcd(); found {
		return id, false, true
	}
	id, found = m.other(func(x *member) bool { return x.life == 0 })
	return id, found, found
}

// putLarge puts a large value. Half of the requests are a few bytes above or below the limit.
func (s *system) putLarge(m *member) {
	n := pick(s.w, []int{s.w.rng.IntN(maxRequest), maxRequest - s.w.rng.IntN(80)})
	m.propose(wire.KindPut, &pb.PutRequest{Key: []byte("large"), Value: make([]byte, n)}, nil)
}

// fillDisk lets another program fill a member's disk for a while.
func (s *system) fillDisk() {
	if m := s.faultTarget(); m != nil && !m.diskFull {
		s.w.note("the disk of %v is nearly full", m)
		m.diskFull, m.diskSince = true, s.w.now
		s.w.after(s.faultDuration(), func() { m.diskFull, m.diskSince = false, s.w.now })
	}
}

// freeSpace is an operator who deletes the large value, compacts, and ends the alarms NOSPACE. It
// repeats itself.
func (s *system) freeSpace() {
	s.w.after(s.w.between(100*time.Millisecond, time.Second), s.freeSpace)
	alarms := s.truth.machine.View().Alarms
	if l := s.leader(); l != nil && len(alarms) > 0 {
		l.enter(l.life, func() error {
			l.propose(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: []byte("large")}, nil)
			s.compact(l)
			return l.pump()
		})
	}
	for _, a := range alarms {
		if a.Type == pb.AlarmType_NOSPACE {
			s.endAlarm(a)
		}
	}
}
