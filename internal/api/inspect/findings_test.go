package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/base/words"
)

func TestAFindingHasItsCommandsAsTextAndAsWords(t *testing.T) {
	dump := words.Cairn("dump", "my keys/")
	dump.Output = "keys.jsonl"
	shown := findingsOf([]doctor.Finding{{Commands: []words.Command{dump}}})[0]
	require.Equal(t, []string{dump.String()}, shown.Commands)
	require.Len(t, shown.CommandWords, 1)
	require.Equal(t, dump.Words, shown.CommandWords[0].Words)
	require.Equal(t, "keys.jsonl", shown.CommandWords[0].Output)
}
