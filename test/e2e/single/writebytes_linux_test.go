//go:build e2e && linux

package single

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// BenchmarkWriteBytes measures what iotop and pidstat show for a small put. For etcd's figure, set
// CAIRN_BIN to an etcd.
func BenchmarkWriteBytes(b *testing.B) {
	m := process.NewMember(b, "default")
	m.Start("--initial-cluster", "default="+m.PeerURL())
	c := m.Connect()
	written := func() (bytes float64) {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", m.Cmd.Process.Pid))
		require.NoError(b, err)
		_, rest, _ := strings.Cut(string(text), "\nwrite_bytes:")
		_, err = fmt.Sscan(rest, &bytes)
		require.NoError(b, err)
		return bytes
	}
	before := written()
	for b.Loop() {
		_, err := c.Put(b.Context(), "key", "value")
		require.NoError(b, err)
	}
	b.ReportMetric((written()-before)/float64(b.N), "write_bytes/op")
}
