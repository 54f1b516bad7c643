package replica

import (
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/replica/integrity"
	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func newChecker(r *Replica) *integrity.Checker {
	cfg := integrity.Config{ID: r.cfg.ID, CompareEvery: r.cfg.CompareEvery,
		CheckEvery: r.cfg.CheckEvery, CheckAtStart: r.cfg.CheckAtStart,
		SinceDeepCheck:  r.cfg.SinceDeepCheck,
		BadData:         r.cfg.BadData && !integrity.Alarmed(r.view, r.cfg.ID),
		CompareUnsteady: r.cfg.Sabotage.CompareUnsteady}
	return integrity.NewChecker(cfg, integrity.Member{
		Self: func() integrity.Self {
			return integrity.Self{Roster: r.roster(), Leader: r.leader, LeadTerm: r.leadTerm,
				Open: r.open, Alone: r.members.alone, InUse: r.shared.InUse(),
				Damaged: r.damage.found}
		},
		Polls:  &r.polls,
		Report: func(e any) { r.event(e) },
		Propose: func(term uint64, a *pb.AlarmRequest) {
			r.proposeOwn(nil, term, wire.KindAlarm, a)
		},
	})
}

// Replied brings a member's answer to a question of Output.Ask.
func (r *Replica) Replied(now time.Duration, a poll.Reply) { r.polls.Replied(now, a) }

// CompareData answers t with the result of [integrity.Checker.Compare]. The deadline of the ticket
// does not count: each question has its own.
func (r *Replica) CompareData(now time.Duration, t *Ticket) {
	r.checker.Compare(now, func(err error) {
		if r.closed != nil {
			err = r.closed
		}
		r.deliver([]Answer{{Ticket: t, Err: err}})
	})
}

// setView takes the next state.
func (r *Replica) setView(next *machine.View) {
	r.checker.AlarmsChanged(r.view.Alarms, next.Alarms)
	if r.view.Corrupt(r.cfg.ID) && !integrity.Alarmed(next, r.cfg.ID) {
		r.checker.Disarmed()
		r.damage.alarmDue = r.damage.found
	}
	if next.BesideEtcd && !r.view.BesideEtcd {
		r.event(&EtcdNoted{})
	}
	if r.shared.hasNoSpace(r.view) && !r.shared.hasNoSpace(next) {
		r.shared.raised.Store(false) // the next alarm may be that of an operator
	}
	r.view = next
}
