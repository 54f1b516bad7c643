package replica

import (
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// MaxApplyGap is the number of committed and not yet applied entries above which requests are
// refused, unless they are urgent.
const MaxApplyGap = 5000

// Abilities tells what the other members cannot do. An ID of 0 means that there is no such member.
type Abilities struct {
	// Etcd is a member that is an etcd.
	Etcd cluster.ID
	// WithoutLimits is a member that does not check quotas. With Silent, it has only not connected
	// yet, and may be an etcd.
	WithoutLimits cluster.ID
	Silent        bool
}

// Check is work that Admit needs from its caller. Admit asks for each at most once, in this order.
type Check int

const (
	// MeasureDisk asks for a call of MeasuredDisk.
	MeasureDisk Check = iota + 1
	// MeasureDatabase asks for a call of Measured, after a flush if that could make room.
	MeasureDatabase
	// ReadAlarms asks for a linearizable read.
	ReadAlarms
)

// Attempt is a request, and what the caller of Admit knows now.
type Attempt struct {
	machine.Request
	ID     uint64 // from NextID
	Peers  Abilities
	Failed error // why the member cannot write, or nil: the replica may not know it yet
	Done   Check // the last one that Admit has asked for
}

// Verdict is the result of Admit. The zero value means that the command is in the queue.
type Verdict struct {
	// Needs is not 0 if Admit cannot decide yet. Do the check, and call Admit again.
	Needs Check
	// Err refuses the request. Propose Alarm then, unless it is nil.
	Err   error
	Alarm *pb.AlarmRequest
}

// Admit decides whether this member takes a request, and queues its command. t is nil if nobody
// waits for the effect. m is the machine in use.
func (s *Shared) Admit(t *Ticket, a *Attempt, m *machine.Machine) Verdict {
	if err := s.redirectWrite(t, a); err != nil {
		return Verdict{Err: err}
	}
	v := m.View()
	if verdict := s.checkSpace(int64(a.Cost), v, a.Done); verdict != (Verdict{}) {
		return verdict
	}
	if err := v.CheckLevel(a.Kind, a.Body); err != nil {
		return Verdict{Err: err}
	}
	kind, body, err := v.Carry(a.Kind, a.Body, a.Repeat)
	if err != nil {
		return Verdict{Err: err}
	}
	c := wire.Command{ID: a.ID, Kind: kind, Body: body, User: a.Identity.User,
		AuthRevision: a.Identity.Revision}
	command, err := s.encode(&c, m, a)
	if err == nil {
		err = s.submitInTurn(t, a, command)
	}
	return Verdict{Err: err}
}

// encode returns the bytes of a command, or the reason why it must not reach the log.
func (s *Shared) encode(c *wire.Command, m *machine.Machine, a *Attempt) ([]byte, error) {
	limit, bad, peers, failed := s.maxRequest, &s.sabotage, a.Peers, a.Failed
	if c.Kind == wire.KindV2 {
		if id := peers.Etcd; id != 0 && !sabotage.On(bad.AdmitV2) {
			if machine.IsRepeat(c) {
				return nil, wire.ErrNoRepeats
			}
			return nil, fmt.Errorf("cairn: member %s is an etcd, which does not take writes of "+
				"the v2 API from a cairn: replace it first", id)
		}
		limit += machine.RepeatOverhead
	}
	if err := wouldDiverge(m.View(), peers, c.Kind, c.Body); err != nil &&
		!sabotage.On(bad.AdmitDiverging) {
		return nil, err
	}
	if peers.WithoutLimits != 0 && len(c.Body) <= limit {
		body, err := wire.Normalize(c.Kind, c.Body)
		if err != nil {
			return nil, err
		}
		c.Body = body
	}
	n := wire.CommandSize(c)
	switch {
	case n > limit && !sabotage.On(bad.AdmitLarge):
		return nil, wire.ErrRequestTooLarge
	case failed != nil && !sabotage.On(bad.AdmitFailed):
		return nil, failed
		// An older view would widen the gap.
	case s.Committed() > m.View().Applied+s.applyGap && !a.From.Urgent &&
		!sabotage.On(bad.AdmitBehind):
		return nil, wire.OverloadApplyGap
	}
	return wire.AppendCommand(make([]byte, 0, n), c), nil
}

// Every member checks quotas when it applies a command. An etcd does not know quotas: it would
// store what the others refuse, and hold other data from then on.

// MaySetLimit refuses a new limit if a member may be an etcd.
func (s *Shared) MaySetLimit(peers Abilities) error {
	id, silent := peers.WithoutLimits, peers.Silent
	if id != 0 && !(silent && sabotage.On(s.sabotage.TrustSilent)) {
		if silent {
			return status.Errorf(codes.FailedPrecondition,
				"cairn: member %s has not connected yet, and may be one that does not know limits",
				id)
		}
		return errWithoutLimits(id)
	}
	return nil
}

// wouldDiverge refuses a write to keys with a quota while an etcd is a member: the members' data
// would differ.
func wouldDiverge(v *machine.View, peers Abilities, kind wire.Kind, body []byte) error {
	if kind != wire.KindPut && kind != wire.KindTxn {
		return nil
	}
	set := v.Limits
	if !set.Quotas() {
		return nil
	}
	id := peers.WithoutLimits
	if id == 0 || peers.Silent {
		return nil
	}
	var err error
	judge := func(p *wire.PutRequest) {
		set.Covering(wire.BytesString(p.Key), func(r *limits.Rule) {
			if r.Quota() {
				err = errWithoutLimits(id)
			}
		})
	}
	if kind == wire.KindPut {
		if p, ok := wire.ParsePut(body); ok {
			judge(&p)
		}
	} else if t, ok := wire.ParseTxn(body); ok {
		t.EachPut(judge)
	}
	return err
}

func errWithoutLimits(id cluster.ID) error {
	return status.Errorf(codes.FailedPrecondition,
		"cairn: member %s is an etcd, which does not know limits: "+
			"replace it first, or remove the quotas", id)
}
