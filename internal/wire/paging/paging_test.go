package paging_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire/paging"
)

func TestOnlyAPageThatIsTooLargeIsAskedForAgain(t *testing.T) {
	for _, c := range []struct {
		err  error
		want []int64
	}{
		{mvcc.ErrTooLarge, []int64{0, 100, 12, 1}},
		{rpctypes.ErrGRPCRequestTooManyRequests, []int64{0}},
		{nil, []int64{0}},
	} {
		var asked []int64
		_, err := paging.Read(0, func(limit int64) (bool, error) {
			asked = append(asked, limit)
			return false, c.err
		})
		require.Equal(t, c.err, err)
		require.Equal(t, c.want, asked)
	}
}
