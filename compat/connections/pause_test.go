package connections

import (
	"context"
	"io"
	"net"
	"net/http"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A member reads nothing while its machine stands still. Its clients have not paused for that.
func TestAPauseOfTheMemberFailsNoRequest(t *testing.T) {
	if !*long {
		t.Skip("it needs -long")
	}
	cairn, err := process.BuildCairn()
	require.NoError(t, err)
	s, err := process.New(cairn, t.TempDir())
	require.NoError(t, err)
	require.NoError(t, s.Start(testtime.Context(t)))
	defer func() { require.NoError(t, s.Kill()) }()

	// Requests wait both for other connections, and for others of their own connection.
	slow, speedUp := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer speedUp()
	for range 6 {
		c, err := grpc.NewClient("passthrough:///"+s.Addr,
			grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(_ context.Context, addr string) (net.Conn, error) {
				socket, err := net.Dial("tcp", addr)
				return slowAtFirst{socket, slow.Done()}, err
			}))
		require.NoError(t, err)
		clients.Go(func() {
			defer func() { _ = c.Close() }()
			compares(t, c, 40, 1e6)
		})
	}
	testtime.Until(t, "a request that waits for memory", func() bool {
		return requestsWait(t, s.Addr)
	})

	require.NoError(t, s.Pause())
	// real time: the member stands still for at least so long.
	time.Sleep(memory.Grace + 2*time.Second)
	require.NoError(t, s.Resume())
	speedUp()
}

// slowAtFirst sends 1 MB/s until fast is closed.
type slowAtFirst struct {
	net.Conn
	fast <-chan struct{}
}

func (l slowAtFirst) Write(p []byte) (int, error) {
	select {
	// real time: a slow link.
	case <-time.After(time.Duration(len(p)) * time.Microsecond):
	case <-l.fast:
	}
	return l.Conn.Write(p)
}

func requestsWait(t *testing.T, addr string) bool {
	response, err := http.Get("http://" + addr + "/metrics")
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()
	metrics, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return regexp.MustCompile(`cairn_memory_pool_waiters\{pool="requests"} [1-9]`).Match(metrics)
}
