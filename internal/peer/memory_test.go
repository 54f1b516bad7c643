package peer

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

// TestPostsShareMemory: all messages that are received in requests together stay within their
// memory limit. The memory is released afterwards.
func TestPostsShareMemory(t *testing.T) {
	m := newTestMember(t, 1, nil)
	begin := func(path string, prefix []byte, size, sent int) net.Conn {
		c, err := net.Dial("tcp", m.addr)
		require.NoError(t, err)
		t.Cleanup(func() { _ = c.Close() })
		fmt.Fprintf(c,
			"POST %s HTTP/1.1\r\nHost: a\r\nX-Etcd-Cluster-ID: %s\r\nX-Server-Version: 3.7.3\r\nX-Min-Cluster-Version: 3.0.0\r\nContent-Length: %d\r\n\r\n%s",
			path, testCluster, size, prefix)
		part := make([]byte, 1<<20)
		for sent -= len(prefix); sent > 0; sent -= len(part) {
			if _, err := c.Write(part[:min(sent, len(part))]); err != nil {
				break // the response came before the end of the body
			}
		}
		return c
	}
	post := func(path string, prefix []byte, size, sent int) string {
		r, err := http.ReadResponse(bufio.NewReader(begin(path, prefix, size, sent)), nil)
		require.NoError(t, err)
		return r.Status
	}
	require.Equal(t, "400 Bad Request", post(pathRaft, nil, 300<<20, 0))
	require.Equal(t, "400 Bad Request", post(pathRaft, nil, 10<<20, 10<<20), "zeros are no message")
	length := []byte{0, 0, 0, 0, 1, 0, 0, 0} // 16 MiB
	require.Equal(t, "400 Bad Request", post(pathSnapshot, length, 20<<20, 20<<20))
	taken := func() int64 { return m.t.serving.memoryLimit.Stats().Bytes }
	require.Zero(t, taken())
	first, second := begin(pathRaft, nil, 40<<20, 17<<20), begin(pathRaft, nil, 40<<20, 17<<20)
	testtime.Until(t, "the posts to take memory", m.locked(func() bool {
		return taken() == 80<<20
	}))
	require.Equal(t, "503 Service Unavailable", post(pathRaft, nil, 40<<20, 17<<20))
	_, _ = first.Close(), second.Close()
	testtime.Until(t, "the release of the memory", m.locked(func() bool { return taken() == 0 }))
}
