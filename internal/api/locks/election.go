package locks

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/wire"
)

var (
	errNotElected    = errors.New("election: not leader")
	errNobodyElected = errors.New("election: no leader")
	errNoLeaderField = errors.New(`"leader" field must be provided`)
)

// leaderKey is the key of an election's leader. It has the name of the election, and the revision
// since when the leader leads.
type leaderKey struct {
	name  []byte
	key   []byte
	rev   int64
	lease int64
}

func (k *leaderKey) parse(b []byte) bool {
	d := wire.Decoder{Bytes: wire.ByteFields{1: &k.name, 2: &k.key},
		Ints: wire.IntFields{3: &k.rev, 4: &k.lease}}
	return d.Decode(b)
}

func (k *leaderKey) bytes() []byte {
	b := make([]byte, 0, len(k.name)+len(k.key)+32)
	for i, data := range [][]byte{k.name, k.key} {
		if len(data) > 0 {
			b = protowire.AppendBytes(protowire.AppendTag(b, protowire.Number(i+1),
				protowire.BytesType), data)
		}
	}
	b = wire.AppendUint(b, 3, uint64(k.rev))
	return wire.AppendUint(b, 4, uint64(k.lease))
}

// Campaign answers when the caller has become the leader.
func (s *Service) Campaign(ctx context.Context, body []byte) (*wire.Frame, error) {
	var me leaderKey
	var value []byte
	d := wire.Decoder{Bytes: wire.ByteFields{1: &me.name, 3: &value},
		Ints: wire.IntFields{2: &me.lease}}
	if !d.Decode(body) {
		return nil, wire.Malformed()
	}
	if err := s.ChargeWrite(ctx, string(me.name)+"/"); err != nil {
		return nil, err
	}
	var err error
	if me.lease, err = s.Session(ctx, me.lease); err != nil {
		return nil, stripCode(err)
	}
	me.key = claimKey(me.name, me.lease)
	c := &claim{name: me.name, key: me.key, lease: me.lease, value: value, setsValue: true}
	h, _, err := s.acquire(ctx, c)
	if err == errKeyLost {
		err = errNotElected
	}
	if err != nil {
		return nil, stripCode(err)
	}
	me.rev = c.created
	return reply(h, me.bytes())
}

// update writes a new value to the leader's key if the caller still leads.
func (s *Service) update(ctx context.Context, who *leaderKey, value []byte) (
	*pb.ResponseHeader, error) {
	txn, err := s.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{unchanged(who.key, who.rev)},
		Success: []*pb.RequestOp{putOp(who.key, value, who.lease)},
	})
	if err != nil {
		return nil, err
	}
	if !txn.Succeeded {
		return nil, errNotElected
	}
	s.final.add(txn.Header.Revision)
	return txn.Header, nil
}

// leaderField reads a request with a leader's key as field 1 and a value as field 2.
func leaderField(body []byte) (who leaderKey, value []byte, err error) {
	found := false
	d := wire.Decoder{Bytes: wire.ByteFields{2: &value},
		Sub: map[protowire.Number]func([]byte) bool{
			1: func(b []byte) bool { found = true; return who.parse(b) }}}
	switch {
	case !d.Decode(body):
		err = wire.Malformed()
	case !found:
		err = stripCode(errNoLeaderField)
	}
	return who, value, err
}

func (s *Service) Proclaim(ctx context.Context, body []byte) (*wire.Frame, error) {
	who, value, err := leaderField(body)
	if err != nil {
		return nil, err
	}
	if err := s.ChargeWrite(ctx, string(who.key)); err != nil {
		return nil, err
	}
	// Every call of this service without a lease gets a new lease.
	if who.lease, err = s.Session(ctx, who.lease); err != nil {
		return nil, stripCode(err)
	}
	h, err := s.update(ctx, &who, value)
	if err != nil {
		return nil, stripCode(err)
	}
	return reply(h, nil)
}

// Resign also succeeds if the caller does not lead.
func (s *Service) Resign(ctx context.Context, body []byte) (*wire.Frame, error) {
	who, _, err := leaderField(body)
	if err != nil {
		return nil, err
	}
	if err := s.ChargeRelease(ctx, who.key); err != nil {
		return nil, err
	}
	txn, err := s.Txn(
		ctx,
		&pb.TxnRequest{
			Compare: []*pb.Compare{unchanged(who.key, who.rev)},
			Success: []*pb.RequestOp{deleteOp(who.key)},
		},
	)
	if err != nil {
		return nil, stripCode(err)
	}
	return reply(txn.Header, nil)
}

func electionName(body []byte) (name []byte, err error) {
	d := wire.Decoder{Bytes: wire.ByteFields{1: &name}}
	if !d.Decode(body) {
		return nil, wire.Malformed()
	}
	return name, nil
}

func (s *Service) Leader(ctx context.Context, body []byte) (*wire.Frame, error) {
	name, err := electionName(body)
	if err != nil {
		return nil, err
	}
	if err := s.ChargeRead(ctx, name); err != nil {
		return nil, err
	}
	got, err := s.Get(ctx, first(name))
	if err != nil {
		return nil, stripCode(err)
	}
	if len(got.Kvs) == 0 {
		return nil, stripCode(errNobodyElected)
	}
	return leaderReply(got.Header, got.Kvs[0])
}

func leaderReply(h *pb.ResponseHeader, kv *mvccpb.KeyValue) (*wire.Frame, error) {
	b, err := proto.Marshal(kv)
	if err != nil {
		return nil, err
	}
	return reply(h, b)
}
