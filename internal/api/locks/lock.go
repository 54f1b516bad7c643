package locks

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

const deleted = mvccpb.DELETE

var errSessionExpired = errors.New("mutex: session is expired")

// Lock answers when the client holds the lock, with the key that stands for it.
func (s *Service) Lock(ctx context.Context, body []byte) (*wire.Frame, error) {
	var name []byte
	var lease int64
	d := wire.Decoder{Bytes: wire.ByteFields{1: &name}, Ints: wire.IntFields{2: &lease}}
	if !d.Decode(body) {
		return nil, wire.Malformed()
	}
	if err := s.ChargeWrite(ctx, string(name)+"/"); err != nil {
		return nil, err
	}
	lease, err := s.Session(ctx, lease)
	if err != nil {
		return nil, stripCode(err)
	}
	c := &claim{name: name, key: claimKey(name, lease), lease: lease}
	_, h, err := s.acquire(ctx, c)
	if err == errKeyLost {
		err = errSessionExpired
	}
	if err != nil {
		return nil, stripCode(err)
	}
	return reply(h, c.key)
}

func (s *Service) Unlock(ctx context.Context, body []byte) (*wire.Frame, error) {
	var key []byte
	d := wire.Decoder{Bytes: wire.ByteFields{1: &key}}
	if !d.Decode(body) {
		return nil, wire.Malformed()
	}
	if err := s.ChargeRelease(ctx, key); err != nil {
		return nil, err
	}
	h, err := s.Remove(ctx, key)
	if err != nil {
		return nil, stripCode(err)
	}
	return reply(h, nil)
}
