package report

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALaterRunReplacesOnlyItsRows(t *testing.T) {
	took := func(seconds float64) []Sample { return []Sample{{Time: seconds}} }
	kept := &Report{Source: Source{Commit: "old"}, Rounds: 3, Rows: []*Row{
		{Work: "again", Cairn: took(1)}, {Work: "stays", Cairn: took(2)},
		{Work: "fails", Cairn: took(3)}}}
	later := &Report{Source: Source{Commit: "new"}, Machine: Machine{Cores: 8}, Rounds: 1,
		Rows: []*Row{{Work: "added", Cairn: took(4)}, {Work: "again", Cairn: took(5)},
			{Work: "fails"}}}

	var file bytes.Buffer
	require.NoError(t, kept.With(later).WriteJSON(&file))
	got, err := Read(&file)
	require.NoError(t, err)

	origin := Origin{later.Machine, later.Source}
	require.Equal(t, &Report{Source: kept.Source, Rounds: 3, Rows: []*Row{
		{Work: "again", Cairn: took(5), Origin: origin}, {Work: "stays", Cairn: took(2)},
		{Work: "fails", Origin: origin}, {Work: "added", Cairn: took(4), Origin: origin}}}, got)
}
