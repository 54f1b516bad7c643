package peer

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/testtime"
)

func clientOf(t *testing.T, leader func(http.ResponseWriter, string, []byte)) (*Client, string) {
	srv := memnet.HTTPServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		leader(w, r.URL.Path, body)
	}))
	c := NewClient(nil, nil, testtime.Limit())
	dialInMemory(c.transports)
	t.Cleanup(c.Close)
	return c, srv.URL
}

// Each caller gets its own TTLs, also if others of its group give up.
func TestRenewalsShareRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		c, url := clientOf(t, func(w http.ResponseWriter, _ string, ids []byte) {
			requests.Add(1)
			time.Sleep(50 * time.Millisecond)
			_, _ = w.Write(ids)
		})
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		var callers sync.WaitGroup
		for i := range int64(2000) {
			callers.Go(func() {
				ids := []int64{i, i + 5000}
				_, _ = c.Renew(gone, url, wire.Forwarder{}, ids)
				ttls, err := c.Renew(t.Context(), url, wire.Forwarder{}, ids)
				assert.NoError(t, err)
				assert.Equal(t, ids, ttls)
			})
		}
		callers.Wait()
		require.Less(t, requests.Load(), int64(1000))
	})
}

func TestRenewalsAtAnEtcd(t *testing.T) {
	var unknown atomic.Int64
	c, url := clientOf(t, func(w http.ResponseWriter, path string, body []byte) {
		var q pb.LeaseKeepAliveRequest
		switch {
		case path != pathLeases:
			unknown.Add(1)
			http.NotFound(w, nil)
		case proto.Unmarshal(body, &q) != nil || q.ID == 2:
			http.Error(w, textNoLease, http.StatusNotFound)
		default:
			b, _ := proto.Marshal(&pb.LeaseKeepAliveResponse{ID: q.ID, TTL: 10 * q.ID})
			_, _ = w.Write(b)
		}
	})
	for range 3 {
		ttls, err := c.Renew(t.Context(), url, wire.Forwarder{}, []int64{1, 2, 3})
		require.NoError(t, err)
		require.Equal(t, []int64{10, 0, 30}, ttls)
	}
	require.EqualValues(t, 1, unknown.Load())
}

func TestRequestsAboutSingleLeasesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var underWay atomic.Int64
		c, url := clientOf(t, func(w http.ResponseWriter, _ string, _ []byte) {
			assert.LessOrEqual(t, underWay.Add(1), int64(singleRequests))
			time.Sleep(50 * time.Millisecond)
			underWay.Add(-1)
			http.Error(w, textNoLease, http.StatusNotFound)
		})
		var callers sync.WaitGroup
		for range 3 * singleRequests {
			callers.Go(func() {
				_, err := c.TimeToLive(t.Context(), url, 1, false)
				assert.Equal(t, wire.ErrLeaseNotFound, err)
			})
		}
		callers.Wait()
	})
}

// An etcd would give a negative TTL to its client. After a timeout, it asks again.
func TestSingleRenewalOfALeaseThatEnds(t *testing.T) {
	leader := Transport{cfg: Config{Member: &testMember{
		lease: func(context.Context, int64) (int64, error) { return wire.LeaseEnding, nil }}}}
	_, err := leader.renewOne(t.Context(), []byte("\x08\x01"))
	require.True(t, timedOut(err))
}

// firstForwarder is version 1 of the header, as docs/format/peer.md shows it. It must not change.
const firstForwarder = "1 8e9e05c52164694d 17"

func TestTheHeaderOfAForwarder(t *testing.T) {
	via := wire.Forwarder{ID: 0x8e9e05c52164694d, Term: 17}
	srv := memnet.HTTPServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		assert.Equal(t, firstForwarder, r.Header.Get("X-Cairn-Forwarder"))
		_, _ = io.Copy(w, r.Body)
	}))
	c, _ := clientOf(t, nil)
	_, err := c.Renew(t.Context(), srv.URL, via, []int64{1})
	require.NoError(t, err)

	member := &testMember{lease: func(context.Context, int64) (int64, error) { return 5, nil }}
	leader := Transport{cfg: Config{Member: member}}
	for text, want := range map[string]wire.Forwarder{
		firstForwarder:          via,
		"":                      {},
		"2 8e9e05c52164694d 17": {},
		"1 8e9e05c52164694d":    {},
		firstForwarder + " 3":   {},
	} {
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, pathManyLeases,
			strings.NewReader("12345678"))
		request.Header.Set("X-Cairn-Forwarder", text)
		response := httptest.NewRecorder()
		leader.serveMember(response, request)
		require.Equal(t, http.StatusOK, response.Code, text)
		require.Equal(t, want, *member.forwarder.Load(), text)
	}
}

func TestRenewalsOfDifferentTermsShareNoRequest(t *testing.T) {
	r := &renewals{underWay: make(chan struct{})} // no request can begin
	join := func(term uint64) *renewalGroup {
		g, _ := r.join(wire.Forwarder{ID: 1, Term: term}, []int64{1}, nil)
		t.Cleanup(func() { r.leave(g) })
		return g
	}
	first := join(2)
	require.Same(t, first, join(2))
	require.NotSame(t, first, join(3))
}
