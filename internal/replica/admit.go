package replica

import (
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/base/sabotage"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// MaxApplyGap is the number of committed and not yet applied entries above which requests are
// refused.
const MaxApplyGap = 5000

// Abilities tells what the other members can do. Its methods never wait.
type Abilities interface {
	// Etcd returns a member that is an etcd, if there is one.
	Etcd() (cluster.ID, bool)
	// WithoutLimits returns a member that does not check quotas. If there is none, it returns a
	// member that has not connected yet, with silent set: that one may be an etcd.
	WithoutLimits() (id cluster.ID, silent, found bool)
}

// Admit decides whether this member takes a caller's command, and encodes it for Submit. m is the
// machine in use. failed is why the member cannot write, or nil: the replica may not know it yet.
func (s *Shared) Admit(
	c *wire.Command, m *machine.Machine, peers Abilities, failed error,
) ([]byte, error) {
	limit, bad := s.maxRequest, &s.sabotage
	if c.Kind == wire.KindV2 {
		if id, found := peers.Etcd(); found && !sabotage.On(bad.AdmitV2) {
			if machine.IsRepeat(c) {
				return nil, wire.ErrNoRepeats
			}
			return nil, fmt.Errorf("cairn: member %s is an etcd, which does not take writes of "+
				"the v2 API from a cairn: replace it first", id)
		}
		if s.besideLevel0.Load() && machine.IsRepeat(c) {
			return nil, wire.ErrNoRepeats
		}
		limit += machine.RepeatOverhead
	}
	if err := wouldDiverge(m.View(), peers, c.Kind, c.Body); err != nil && !sabotage.On(bad.AdmitDiverging) {
		return nil, err
	}
	_, _, mayBeEtcd := peers.WithoutLimits()
	if (mayBeEtcd || s.besideLevel0.Load()) && len(c.Body) <= limit {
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
	case s.Committed() > m.View().Applied+s.applyGap && !sabotage.On(bad.AdmitBehind):
		return nil, wire.ErrTooManyRequests
	}
	return wire.AppendCommand(make([]byte, 0, n), c), nil
}

// Every member checks quotas when it applies a command. An etcd does not know quotas: it would
// store what the others refuse, and hold other data from then on.

// MaySetLimit refuses a new limit if a member may be an etcd.
func (s *Shared) MaySetLimit(peers Abilities) error {
	if id, silent, found := peers.WithoutLimits(); found && !(silent && sabotage.On(s.sabotage.TrustSilent)) {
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
	id, silent, found := peers.WithoutLimits()
	if !found || silent {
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
