package inspect

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// searchCall is a call of Search whose client reads nothing.
type searchCall struct {
	grpc.ServerStream
	ctx context.Context
}

func (c searchCall) Context() context.Context { return c.ctx }

func (searchCall) Send(*inspectpb.SearchBatch) error { return nil }

// The clock stands still while a search works, so its timeout cannot end it here.
func TestASearchEndsWithItsCall(t *testing.T) {
	value := strings.Repeat("a", quickMatch) + "x"
	for _, isRegexp := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := apitest.NewMember(t)
			m.Command(wire.KindPut, &pb.PutRequest{Key: []byte("k"), Value: []byte(value)})
			s := newServer(m)
			q := &inspectpb.SearchRequest{Text: "ax", Regexp: isRegexp, Values: true}
			ctx, cancel := context.WithCancel(t.Context())
			find, err := matcher(ctx, q)
			require.NoError(t, err)
			require.Equal(t, quickMatch-1, find(value))

			cancel()
			require.Equal(t, -1, find(value), "the match has gone on to the end of the value")
			require.ErrorIs(t, s.Search(q, searchCall{ctx: ctx}), context.Canceled)
			require.Empty(t, s.searches, "the search has kept its place")
		})
	}
}
