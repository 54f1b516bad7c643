package audit

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAuthorsOutlastARestartButNoRestore(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	// run starts at a revision, and returns the authors of earlier runs.
	run := func(revision int64, users ...string) (known string) {
		l, err := Open(config(path))
		require.NoError(t, err)
		l.Resume(revision)
		l.Note("start", "1")
		for _, a := range l.Authors("k", map[int64]bool{2: false, 3: false, 4: false}) {
			require.False(t, a.Time.IsZero())
			known += fmt.Sprint(a.User, a.Revision, " ")
		}
		for _, user := range users {
			revision++
			r := &Record{API: "v3", Class: Write, Code: "OK", User: user, Revision: revision}
			r.Touch("put", "", []byte("k"), nil)
			l.Write(r)
		}
		require.NoError(t, l.Close())
		return known
	}
	require.Empty(t, run(1, "ann", "bob"))
	require.Equal(t, "ann2 bob3 ", run(3, "eve"))
	require.Equal(t, "ann2 bob3 eve4 ", run(9))
	require.Empty(t, run(1, "joe"), "a new cluster")
	require.Equal(t, "joe2 ", run(9))
}

func FuzzEarlierRuns(f *testing.F) {
	r := &Record{API: "v3", Class: Write, Code: "OK", Revision: 3}
	r.Touch("put", "", []byte("k"), nil)
	f.Add(encode(r.line(time.Unix(1, 0))))
	f.Fuzz(func(t *testing.T, text []byte) {
		e := &earlierRuns{opened: time.Unix(2, 0), ceiling: 5, lowest: 5}
		e.take(text)
		for _, w := range e.writes {
			require.LessOrEqual(t, w.Revision, int64(5))
			require.NotEmpty(t, w.keys)
		}
	})
}
