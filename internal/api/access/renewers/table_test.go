package renewers

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

func announce(t *Table, all ...wire.Renewer) { t.Announced(wire.FormatRenewers(all)) }

func TestALeaseKeepsItsLatestTokens(t *testing.T) {
	table := New()
	for i := range tokensOfLease + 1 {
		announce(table, wire.Renewer{Lease: 7, Token: wire.Digest{byte(i)}})
	}
	require.False(t, table.Renews(wire.Digest{0}, 7))
	require.True(t, table.Renews(wire.Digest{1}, 7))
	require.False(t, table.Renews(wire.Digest{1}, 8))
	require.Len(t, table.tokens, tokensOfLease)
}

func TestAFullTableKeepsWhatItHasUntilThatEnds(t *testing.T) {
	table, all := New(), make([]wire.Renewer, wire.MaxRenewers+1)
	for i := range all {
		all[i].Lease = int64(i)
	}
	announce(table, all...)
	saved, _ := table.takeUnsaved(false)
	require.Equal(t, all[:wire.MaxRenewers], saved)
	_, changed := table.takeUnsaved(false)
	require.False(t, changed)

	empty := &machine.View{Auth: &auth.View{}}
	require.Zero(t, table.sweep(func() *machine.View { return empty }))
	require.Empty(t, table.leases)
	require.Empty(t, table.tokens)
	saved, changed = table.takeUnsaved(false)
	require.True(t, changed)
	require.Empty(t, saved)
}

func TestTheFileDoesNotOutdateAnAnnouncement(t *testing.T) {
	table, newer := New(), wire.Renewer{Lease: 7, Rights: wire.Digest{2}}
	announce(table, newer)
	table.restore([]wire.Renewer{{Lease: 7, Rights: wire.Digest{1}}})
	saved, _ := table.takeUnsaved(false)
	require.Equal(t, []wire.Renewer{newer}, saved)
}
