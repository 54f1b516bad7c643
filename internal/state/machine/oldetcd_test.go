package machine

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

// bareRequest returns a v2 request as etcd 3.4 and 3.5 write it to the log: without a command, and
// with all fields that are zero.
func bareRequest(id uint64, method, path, value string) []byte {
	b := binary.AppendUvarint([]byte{8}, id)
	for i, s := range []string{method, path, value} {
		b = append(binary.AppendUvarint(append(b, byte(i+2)<<3|2), uint64(len(s))), s...)
	}
	return append(b,
		"\x28\x00\x32\x00\x38\x00\x48\x00\x50\x00\x58\x00\x60\x00\x68\x00\x70\x00\x78\x00\x80\x01\x00"...)
}

// TestEntriesOfOldEtcd checks that cairn understands the entries of an etcd 3.5 member: names, the
// cluster version and v2 keys.
func TestEntriesOfOldEtcd(t *testing.T) {
	m, err := Open(Config{}, mem.New())
	require.NoError(t, err)
	entries, err := cluster.BootstrapEntries(
		[]cluster.Member{{ID: 0xab, PeerURLs: []string{"http://a:1"}}})
	require.NoError(t, err)
	for _, b := range [][]byte{
		bareRequest(1, "PUT", "/0/members/ab/attributes",
			`{"name":"m0","clientURLs":["http://a:2"]}`),
		bareRequest(2, "PUT", "/0/version", "3.5.0"),
		bareRequest(3, "PUT", "/1/dir/k", "v"),
		bareRequest(4, "PUT", "/1/gone", "v"),
		bareRequest(5, "DELETE", "/1/gone", ""),
		bareRequest(6, "QGET", "/1/dir/k", ""),
		bareRequest(7, "SYNC", "", ""),
	} {
		entries = append(entries, &raftpb.Entry{Index: new(uint64(len(entries) + 1)),
			Term: new(uint64(1)), Data: b})
	}
	eff := &Effects{}
	require.NoError(t, m.Apply(entries, eff))
	v := m.View()
	member, _ := v.Cluster.Member(0xab)
	require.Equal(t, "m0", member.Name)
	require.Equal(t, []string{"http://a:2"}, member.ClientURLs)
	require.Equal(t, "3.5.0", v.Cluster.Version())
	e, err := v.Tree.Get("/dir/k")
	require.NoError(t, err)
	require.Equal(t, "v", e.Value)
	_, err = v.Tree.Get("/gone")
	require.Error(t, err)
	require.Equal(t, uint64(3), eff.Results[3].ID,
		"the etcd that has proposed an entry waits for its number")
}
