package wire

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const renewersVersion1 = "cairn/renewers/1/AAAAAAAAAAcBAAAAAAAAAAAAAAAAAAAAAgAAAAAAAAAAAAAAAAAAAA=="

func TestRenewersKeepTheirText(t *testing.T) {
	want := []Renewer{{Lease: 7, Token: Digest{1}, Rights: Digest{2}}}
	require.Equal(t, renewersVersion1, FormatRenewers(want))
	got, err := ParseRenewers(renewersVersion1)
	require.NoError(t, err)
	require.Equal(t, want, got)

	for _, bad := range []string{"", "cairn/renewers/2/", RenewersPrefix + "AAAA",
		RenewersPrefix + "?"} {
		_, err := ParseRenewers(bad)
		require.Error(t, err, bad)
	}
}

func FuzzRenewers(f *testing.F) {
	f.Add(renewersVersion1)
	f.Fuzz(func(t *testing.T, text string) {
		all, err := ParseRenewers(text)
		if err != nil {
			return
		}
		again, err := ParseRenewers(FormatRenewers(all))
		require.NoError(t, err)
		require.Equal(t, all, again)
	})
}
