package wal

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// FuzzSalvage changes a byte of a log in which a new leader has replaced entries. What is salvaged
// is the beginning of one of the two histories, and never a mixture.
func FuzzSalvage(f *testing.F) {
	old := []*raftpb.Entry{entry(1, 1, "a"), entry(1, 2, "b"), entry(1, 3, "c")}
	later := []*raftpb.Entry{old[0], old[1], entry(2, 3, "C"), entry(2, 4, "D")}
	var enc encoder
	enc.crcRecord()
	for _, e := range slices.Concat(old, later[2:]) {
		enc.entry(e)
	}
	f.Add(uint(0), byte(0))
	for at := range enc.buf {
		f.Add(uint(at), byte(1))
	}
	f.Fuzz(func(t *testing.T, at uint, mask byte) {
		data := bytes.Clone(enc.buf)
		data[at%uint(len(data))] ^= mask
		s := &Salvaged{applied: 1, term: 1}
		s.segment(data, 0)
		var got []byte
		for _, e := range s.Entries {
			got = append(got, e.GetData()...)
		}
		require.Contains(t, []string{"", "b", "bc", "bC", "bCD"}, string(got))
		require.True(t, mask != 0 || string(got) == "bCD")
	})
}
