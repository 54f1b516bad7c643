package plainkv

import (
	"io"
	"net/http"
	"net/url"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/wire"
)

// The compares of a write must mean what the same headers mean for a read.
func FuzzRequest(f *testing.F) {
	f.Add("ttl=30s", `"7"`, "*", uint8(7))
	f.Add("", "*", `W/"3", 4`, uint8(0))
	f.Add("list&wait=1m;", "", "-1", uint8(4))
	f.Fuzz(func(t *testing.T, query, match, noMatch string, stored uint8) {
		r := &http.Request{Method: http.MethodPut, URL: &url.URL{Path: "/kv/k", RawQuery: query},
			Header: http.Header{}}
		for name, value := range map[string]string{"If-Match": match, "If-None-Match": noMatch} {
			if value != "" {
				r.Header.Set(name, value)
			}
		}
		q, err := parseRequest(r)
		if err != nil {
			return
		}
		revision := int64(stored)
		fails := func(c *pb.Compare) bool {
			return !map[pb.Compare_CompareResult]bool{
				pb.Compare_EQUAL:     revision == c.GetModRevision(),
				pb.Compare_NOT_EQUAL: revision != c.GetModRevision(),
				pb.Compare_GREATER:   revision > c.GetModRevision(),
			}[c.Result]
		}
		want := (match == "" || q.ifMatch.matches(revision)) && !q.ifNoMatch.matches(revision)
		require.Equal(t, want, !slices.ContainsFunc(q.compares(), fails))
		require.GreaterOrEqual(t, q.ttlSeconds, int64(0))
	})
}

func TestALeaseStaysIfItsKeyMayBeWritten(t *testing.T) {
	for _, err := range []error{wire.ErrTimeout, wire.ErrTimeoutDueToLeaderFail, wire.ErrStopped,
		io.EOF} {
		require.False(t, hadNoEffect(err), err)
	}
	for _, err := range []error{errChanged, wire.ErrPermissionDenied, wire.ErrNoSpace} {
		require.True(t, hadNoEffect(err), err)
	}
}
