package concurrency

import (
	"context"
	"errors"

	"github.com/cairn-kv/cairn/client"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

var (
	// ErrElectionNotLeader is returned by Proclaim when leadership is lost.
	ErrElectionNotLeader = errors.New("election: not leader")
	// ErrElectionNoLeader is returned by Leader when there is none.
	ErrElectionNoLeader = errors.New("election: no leader")
)

// Election makes one of many sessions the leader. It is not for concurrent use.
type Election struct {
	place place
	lead  bool
	hdr   *pb.ResponseHeader
}

// NewElection names an election; a candidate's key is pfx/leaseHex.
func NewElection(s *Session, pfx string) *Election {
	return &Election{place: newPlace(s, pfx+"/")}
}

// ResumeElection continues a leadership that an earlier process of the session held. pfx is as for
// NewElection.
func ResumeElection(s *Session, pfx, leaderKey string, leaderRev int64) *Election {
	e := NewElection(s, pfx)
	e.place.key = leaderKey
	e.place.rev = leaderRev
	e.lead = true
	return e
}

// Campaign makes the session a candidate with the value val, and waits until the session leads. If
// ctx ends or the session expires first, Campaign withdraws the candidacy and returns the error.
func (e *Election) Campaign(ctx context.Context, val string) error {
	hdr, first, present, err := e.place.enter(ctx, val)
	if err != nil {
		return err
	}
	e.lead = true // the candidate's key exists, so Proclaim and Resign can use it
	if present != nil && string(present.Value) != val {
		if err := e.Proclaim(ctx, val); err != nil {
			e.abandon()
			return err
		}
	}
	if !first {
		if hdr, err = e.place.await(ctx); err != nil {
			e.abandon()
			return err
		}
	}
	e.hdr = hdr
	return nil
}

func (e *Election) abandon() {
	e.lead = false
	e.place.abandon()
}

// Proclaim changes the leader's value.
func (e *Election) Proclaim(ctx context.Context, val string) error {
	if !e.lead {
		return ErrElectionNotLeader
	}
	put := client.OpPut(e.place.key, val, client.WithLease(e.place.s.Lease()))
	resp, err := e.place.s.Client().Txn(ctx).If(e.place.isMine()).Then(put).Commit()
	if err != nil {
		return err
	}
	if !resp.Succeeded {
		e.lead = false
		return ErrElectionNotLeader
	}
	e.hdr = resp.Header
	return nil
}

// Resign gives up the leadership. It does nothing if the session does not lead. After an error, the
// key may still keep others from leading: call Resign again, or close the session.
func (e *Election) Resign(ctx context.Context) error {
	if !e.lead && !e.place.giving {
		return nil
	}
	e.lead = false
	hdr, err := e.place.give(ctx)
	if err == nil {
		e.hdr = hdr
	}
	return err
}

// Leader returns the key and value of the leader, or ErrElectionNoLeader.
func (e *Election) Leader(ctx context.Context) (*client.GetResponse, error) {
	resp, err := e.place.head(ctx)
	if err == nil && len(resp.Kvs) == 0 {
		return nil, ErrElectionNoLeader
	}
	return resp, err
}

// Leader returns the key and value of the leader of an election, for a process that takes no part.
// If there is none, the error is ErrElectionNoLeader, and the response has only a header.
func Leader(ctx context.Context, c *client.Client, name string) (*client.GetResponse, error) {
	p := place{s: &Session{c: c}, pfx: name + "/"}
	resp, err := p.head(ctx)
	if err == nil && len(resp.Kvs) == 0 {
		err = ErrElectionNoLeader
	}
	return resp, err
}

// Observe sends the present leader, and then each new leader and each value
// that a leader proclaims. It may skip a leader that leads only for a short
// time. The channel is closed when ctx ends or a read fails.
func (e *Election) Observe(ctx context.Context) <-chan *client.GetResponse {
	out := make(chan *client.GetResponse)
	go e.observe(ctx, out)
	return out
}

// Key returns the key of the candidate. It is "" before Campaign, after a failed one, and after
// Resign or the loss that Proclaim has reported.
func (e *Election) Key() string {
	if !e.lead {
		return ""
	}
	return e.place.key
}

// Rev returns the create revision of Key. Header is that of the response that made the session the
// leader.
func (e *Election) Rev() int64                 { return e.place.rev }
func (e *Election) Header() *pb.ResponseHeader { return e.hdr }
