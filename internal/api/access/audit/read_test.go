package audit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

// TestRead reads the log from its end, also after it was rotated.
func TestRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.log")
	l, err := Open(config(path))
	require.NoError(t, err)
	const n = 12_000
	for i := range n {
		r := record("put", fmt.Sprintf("k/%05d", i), strings.Repeat("x", 100))
		r.User = fmt.Sprintf("u%d", i%2)
		l.Write(r)
	}
	require.NoError(t, l.Close())
	files, err := filepath.Glob(filepath.Join(filepath.Dir(path), "*"))
	require.NoError(t, err)
	require.Greater(t, len(files), 1, "the test needs a rotated file")
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(t, err)
	_, err = f.WriteString(`{"ts":"2026-` + "\n") // as after a crash
	require.NoError(t, err)
	require.NoError(t, f.Close())

	key := func(line string) string {
		return decoded(t, line)[0]["keys"].([]any)[0].(map[string]any)["key"].(string)
	}
	lines, more, err := l.Read(t.Context(), &Query{Limit: 5000})
	require.NoError(t, err)
	require.True(t, more)
	for i, line := range lines {
		require.Equal(t, fmt.Sprintf("k/%05d", n-1-i), key(line))
	}
	one := wire.One("k/09000")
	lines, more, err = l.Read(t.Context(), &Query{Limit: 10, Keys: &one})
	require.NoError(t, err)
	require.False(t, more)
	require.Len(t, lines, 1)
	lines, _, err = l.Read(t.Context(), &Query{Limit: 10, User: "u0"})
	require.NoError(t, err)
	require.Len(t, lines, 10)
	require.Equal(t, "k/11998", key(lines[0]))
	for name, q := range map[string]*Query{"user": {User: "u"}, "class": {Class: "admin"},
		"to": {To: time.Now().Add(-time.Hour)}, "from": {From: time.Now().Add(time.Hour)}} {
		q.Limit = 10
		lines, _, err = l.Read(t.Context(), q)
		require.NoError(t, err)
		require.Empty(t, lines, name)
	}
}

func TestALineThatWasOvertakenStaysInOrder(t *testing.T) {
	l, err := Open(config(filepath.Join(t.TempDir(), "a.log")))
	require.NoError(t, err)
	slow := encode(record("put", "slow", "").line(time.Now().Add(-time.Second)))
	l.Write(record("put", "fast", ""))
	l.add(slow)
	require.NoError(t, l.Close())
	lines, _, err := l.Read(t.Context(), &Query{Limit: 2})
	require.NoError(t, err)
	require.Contains(t, lines[0], "slow")
	require.GreaterOrEqual(t, decoded(t, lines[0])[0]["ts"], decoded(t, lines[1])[0]["ts"])
}
