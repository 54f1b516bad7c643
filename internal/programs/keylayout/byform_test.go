package keylayout

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachKeyThatItsFormLeavesOutIsNamedOnce(t *testing.T) {
	var said []string
	notes := FormNotes{Say: func(text string) { said = append(said, text) }}
	instance := []byte(`{"addr": "db:5432"}`)
	notes.Note("app/db", instance, 0)
	notes.Note("app/live/db:5432", instance, 7)
	require.Empty(t, said)

	for range 2 {
		notes.Note("app/db:5432", instance, 0)
	}
	require.Len(t, said, 1)
	require.Contains(t, said[0], `"app/db:5432" is left out`)

	for i := range 3 * maxNamed {
		notes.Note(fmt.Sprint("app/db:", i, "/drained"), nil, 0)
	}
	require.Len(t, said, maxNamed+1)
	require.Contains(t, said[maxNamed], "more keys")
}
