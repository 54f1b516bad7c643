package v3

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// laggingMember catches up when a read waits for it.
type laggingMember struct {
	*member
	catchUp func()
}

func (m laggingMember) Read(context.Context) error {
	m.catchUp()
	return nil
}

func TestAMemberThatLagsKeepsTheMirrorClosed(t *testing.T) {
	get := &pb.RangeRequest{Key: []byte("m/key")}
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestRange{RequestRange: get}}}}
	for name, request := range map[string]proto.Message{"Range": get, "Txn": txn} {
		m := newMember(t)
		putV2 := func(path, value string) {
			q := wire.V2Request{Method: wire.V2Put, Path: path, Val: value}
			_, err := m.ProposeAs(t.Context(), auth.Identity{}, wire.KindV2, q.Append(nil))
			require.NoError(t, err)
		}
		putV2(machine.MirrorRecord, "m")
		service := newTestServer(t, laggingMember{m, func() {
			putV2(access.V2EnabledRecord, "true")
			putV2("/1/key", "secret")
		}}, nil).interceptor.service

		body, err := proto.Marshal(request)
		require.NoError(t, err)
		kv := &kvServer{service}
		if name == "Range" {
			_, err = kv.rangeKeys(t.Context(), body)
		} else {
			_, err = kv.txn(t.Context(), body)
		}
		require.ErrorContains(t, err, "reaches the mirror", name)
	}
}
