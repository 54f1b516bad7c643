package locks

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
)

// Observe sends the present leader, and then each new leader and value, until the call ends.
func (s *Service) Observe(st grpc.ServerStream, body []byte) error {
	name, err := electionName(body)
	if err != nil {
		return err
	}
	if err := s.ChargeRead(st.Context(), name); err != nil {
		return err
	}
	o := &observer{Service: s, st: st, name: name}
	for {
		if err := o.followLeader(st.Context()); err != nil {
			return stripCode(err)
		}
	}
}

// observer is one call of observe.
type observer struct {
	*Service
	st   grpc.ServerStream
	name []byte
	last int64 // mod revision of the value that was sent last
}

// followLeader waits for a leader, and sends its values until its key is deleted. It also returns
// after a compaction: the caller then reads the key again.
func (o *observer) followLeader(ctx context.Context) error {
	got, err := o.getPatiently(ctx, first(o.name))
	if err != nil {
		return err
	}
	h := got.Header
	var leader *mvccpb.KeyValue
	if len(got.Kvs) > 0 {
		leader = got.Kvs[0]
	} else {
		// The first key that is created belongs to the leader. Its later values follow below.
		err = o.WatchRange(ctx, below(o.name), h.Revision+1, func(resp *pb.WatchResponse) (bool,
			error) {
			for _, ev := range resp.Events {
				if ev.Type != deleted {
					h, leader = resp.Header, ev.Kv
					h.Revision = leader.ModRevision
					return true, nil
				}
			}
			return false, nil
		})
		if err != nil || leader == nil {
			return err
		}
	}
	key := leader.Key // the value must not stay in memory while the client reads its copy
	if err := o.send(h, leader); err != nil {
		return err
	}
	return o.WatchRange(
		ctx,
		&pb.RangeRequest{Key: key},
		h.Revision+1,
		func(resp *pb.WatchResponse) (bool, error) {
			for _, ev := range resp.Events {
				if ev.Type == deleted {
					return true, nil
				}
				if err := o.send(resp.Header, ev.Kv); err != nil {
					return false, err
				}
			}
			return false, nil
		},
	)
}

// send skips values that were sent before: after a compaction the same key may be read twice.
func (o *observer) send(h *pb.ResponseHeader, kv *mvccpb.KeyValue) error {
	if kv.ModRevision == o.last {
		return nil
	}
	o.last = kv.ModRevision
	f, err := leaderReply(h, kv)
	if err != nil {
		return err
	}
	return o.st.SendMsg(f)
}
