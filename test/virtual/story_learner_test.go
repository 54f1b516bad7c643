//go:build long

package virtual_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/test/virtual"
)

func TestGoClientsGetPastALearner(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		const refusal = "etcdserver: rpc not supported for learner"
		time.Sleep(6 * time.Second) // members must have been connected for 5 s
		learner := s.Add()
		s.ok(s.k.MemberAddAsLearner(s.ctx, []string{learner.PeerURL()}))
		time.Sleep(time.Second)
		s.start(learner)

		kv := pb.NewKVClient(s.Conn(learner.URL()))
		for version, code := range map[string]codes.Code{
			"3.5": codes.Unavailable,
			"3.6": codes.FailedPrecondition,
		} {
			ctx := metadata.AppendToOutgoingContext(s.ctx, "client-api-version", version)
			_, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("k")})
			require.ErrorIs(t, err, status.Error(code, refusal))
			_, err = kv.Range(ctx, &pb.RangeRequest{Key: []byte("k")})
			require.ErrorIs(t, err, status.Error(code, refusal))
		}

		both := s.Etcd(learner.URL(), s.Leader().URL())
		for i := range 6 {
			ownStream := metadata.AppendToOutgoingContext(s.ctx, "watch", fmt.Sprint(i))
			first := <-both.Watch(ownStream, "k", clientv3.WithCreatedNotify())
			require.True(t, first.Created, first.Err())
			time.Sleep(time.Second)
		}

		alone := <-s.at(learner).Watch(s.within(time.Minute), "k")
		require.ErrorContains(t, alone.Err(), refusal)
		ofCairn := <-s.Cairn(learner.URL()).Watch(s.within(time.Minute), "k")
		require.ErrorContains(t, ofCairn.Err(), refusal)
	})
}
