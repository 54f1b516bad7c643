package wal

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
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

// Each byte of a log with all types of records takes each value.
func TestSalvageNeverMixesHistories(t *testing.T) {
	for name, tc := range map[string]struct {
		replace func(*encoder)
		intact  string
	}{
		"by an entry":       {func(e *encoder) { e.entry(entry(2, 3, "C")) }, "1:2 2:3 2:4 "},
		"by an empty entry": {func(e *encoder) { e.entry(entry(2, 3, "")) }, "1:2 2:3 2:4 "},
		"by a snapshot": {func(e *encoder) {
			e.mark(Mark{Index: 3, Term: 2}, []byte{0x08, 1})
		}, "1:2 1:3 "},
	} {
		var enc encoder
		enc.crcRecord()
		enc.metadata(testMeta)
		enc.entry(entry(1, 2, "b"))
		enc.entry(entry(1, 3, "c"))
		enc.state(hard(2, 7, 2))
		tc.replace(&enc)
		enc.entry(entry(2, 4, "D"))
		for change := range len(enc.buf) * 256 {
			at, mask := change/256, byte(change)
			data := bytes.Clone(enc.buf)
			data[at] ^= mask
			s := &Salvaged{applied: 1, term: 1}
			s.segment(data, 0)
			got := ""
			for _, e := range s.Entries {
				got += fmt.Sprintf("%d:%d ", e.GetTerm(), e.GetIndex())
			}
			oneHistory := got == "1:2 1:3 " || strings.HasPrefix(tc.intact, got)
			if !oneHistory || mask == 0 && got != tc.intact {
				t.Errorf("replaced %s, byte %d xor %d: salvaged %s", name, at, mask, got)
				break
			}
		}
	}
}

func TestSalvageDropsWhatASnapshotHasReplaced(t *testing.T) {
	for _, tc := range []struct {
		mark   Mark
		commit uint64
		want   string
	}{
		{Mark{Index: 8, Term: 2}, 8, "1:5-6 "},
		{Mark{Index: 10, Term: 2}, 10, "1:5-6 "},
		{Mark{Index: 10, Term: 2}, 6, "1:5-8 "}, // a crash has interrupted the installation
		{Mark{Index: 7, Term: 1}, 7, "1:5-8 "},
	} {
		var enc encoder
		for _, e := range run(1, 5, 8) {
			enc.entry(e)
		}
		enc.state(hard(1, 1, 6))
		enc.mark(tc.mark, nil)
		enc.state(hard(2, 1, tc.commit))
		s := &Salvaged{applied: 4, term: 1}
		s.segment(enc.buf, 0)
		require.Equal(t, tc.want, show(t, s.Entries), tc)
	}
}
