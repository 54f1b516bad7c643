package v3

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/test/requestfields"
)

func TestTheServerReadsEachFieldOfAWatchRequest(t *testing.T) {
	base := &pb.WatchCreateRequest{Key: []byte("a")}
	seen := []watch.Create{creation(base)}
	for field, request := range requestfields.Variants(t, base) {
		require.NotContains(t, seen, creation(request), "%s is ignored: %v", field.Name(), request)
		seen = append(seen, creation(request))
	}
}
