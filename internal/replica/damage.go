package replica

import (
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// alarmAgain is the time between two proposals of the alarm for a damaged database.
const alarmAgain = 2 * time.Second

// damage is what the replica knows about damage in the database that is in use.
type damage struct {
	found     bool
	alarmDue  bool // until this member has applied its alarm
	nextAlarm time.Duration
	halted    *Failure // an entry needs a damaged value
}

// DamageFound tells that the database is damaged. With Halted, the member applies no entries.
type DamageFound struct {
	Err    error
	Halted bool
}

// Damaged tells that a read has found damage. The member raises the alarm CORRUPT for itself.
func (r *Replica) Damaged(err error) {
	d := &r.damage
	if !d.found || !d.alarmDue && !integrity.Alarmed(r.view, r.cfg.ID) {
		r.event(&DamageFound{Err: err})
		d.found, d.alarmDue = true, true
	}
}

// Halted tells that an entry cannot be applied, because its effect depends on a damaged value.
// Only a snapshot brings the member past it. Hold all apply jobs back until Replaced.
func (r *Replica) Halted(err error) {
	r.damage = damage{found: true, alarmDue: true, halted: &Failure{err}}
	r.event(&DamageFound{Err: err, Halted: true})
	r.check(r.node.SetHalted(true))
	r.standAside()
	r.deliver(r.shared.Lose(wire.ErrTimeout, nil)) // the others may execute these commands
}

// forgetDamage is for another database.
func (r *Replica) forgetDamage() {
	halted := r.damage.halted != nil
	if r.damage = (damage{}); halted {
		r.check(r.node.SetHalted(false))
	}
}

// reportDamage proposes the alarm. A halted member never sees it, and goes on. So the others are
// soon beyond its log, and in their present term, as InstallCopy needs it.
func (r *Replica) reportDamage(now time.Duration) {
	d := &r.damage
	d.alarmDue = d.alarmDue && (d.halted != nil || !integrity.Alarmed(r.view, r.cfg.ID))
	if !d.alarmDue || now < d.nextAlarm || r.leader == 0 || !r.mayWrite() ||
		r.roster().SparesEtcd() {
		return
	}
	d.nextAlarm = now + alarmAgain
	r.proposeOwn(nil, 0, wire.KindAlarm, integrity.Alarm(pb.AlarmRequest_ACTIVATE, r.cfg.ID))
}

// InstallCopy gives raft the database that a heal has fetched for a halted member, as if the leader
// had sent it. v is its state. Without an error, it is installed or discarded like any snapshot.
func (r *Replica) InstallCopy(v *machine.View) error {
	// The present leader has the entries of its own term, so raft's answer to it is true.
	if r.damage.halted == nil || r.leader == 0 || r.leadTerm != 0 || v.Term != r.node.Term() ||
		v.Applied <= r.node.LastAppended() || r.writing > 0 ||
		slices.Contains(r.ready, v.Applied) {
		return integrity.ErrNotAhead
	}
	r.ready = append(r.ready, v.Applied)
	r.Receive(&raftpb.Message{Type: raftpb.MsgSnap.Enum(), From: new(uint64(r.leader)),
		To: new(uint64(r.cfg.ID)), Term: new(v.Term),
		Snapshot: &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
			Index: new(v.Applied), Term: new(v.Term), ConfState: v.Cluster.ConfState()}}})
	return nil
}
