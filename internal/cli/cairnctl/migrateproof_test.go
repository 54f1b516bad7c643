package cairnctl

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

func TestOnlyEqualSummariesProveAMove(t *testing.T) {
	type summary = datadir.FileSummary
	for name, c := range map[string]struct {
		change func(loaded, served *summary)
		want   error
	}{
		"equal":      {func(_, _ *summary) {}, nil},
		"hash":       {func(_, s *summary) { s.Hash++ }, errReadDifferently},
		"keys":       {func(_, s *summary) { s.Keys++ }, errReadDifferently},
		"users":      {func(_, s *summary) { s.Users++ }, errClusterMovedOn},
		"roles":      {func(_, s *summary) { s.Roles++ }, errClusterMovedOn},
		"compaction": {func(_, s *summary) { s.CompactRev, s.Hash = 8, 0 }, errClusterMovedOn},
		"write":      {func(_, s *summary) { s.Rev, s.Hash = 10, 0 }, errClusterMovedOn},
		"no keys":    {func(l, s *summary) { l.Unsteady, s.Hash = true, 0 }, nil},
	} {
		loaded := summary{KVHash: machine.KVHash{Hash: 7, Rev: 9, CompactRev: 5}, Keys: 3}
		served := loaded
		c.change(&loaded, &served)
		require.ErrorIs(t, compareSummaries(loaded, served), c.want, name)
	}
}
