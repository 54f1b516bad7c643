//go:build long

package audit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestAuthors: a write has an author if it has changed the key, and only then.
func TestAuthors(t *testing.T) {
	l := newLog(config(""), &disk{})
	defer func() { require.NoError(t, l.Close()) }()
	write := func(user string, rev int64, change func(*Record)) {
		r := &Record{API: "v3", Class: Write, Code: "OK", User: user, Revision: rev}
		change(r)
		l.Write(r)
	}
	no := false
	write("ann", 5, func(r *Record) { r.Touch("put", "", []byte("a"), nil) })
	write("bob", 5, func(r *Record) { r.Touch("delete", "", []byte("a"), nil) }) // found nothing
	write("eve", 6, func(r *Record) {
		r.Succeeded = &no
		r.Touch("put", "success", []byte("a"), nil)
		r.Touch("delete", "failure", []byte(""), []byte{0})
	})
	write("eve", 7, func(r *Record) { r.Touch("put", "", []byte("a"), nil); r.Code = "Aborted" })
	users := func(key string, deleted map[int64]bool) (out []string) {
		for _, a := range l.Authors(key, deleted) {
			out = append(out, fmt.Sprint(a.User, a.Revision))
		}
		return out
	}
	require.Equal(t, []string{"ann5", "eve6"},
		users("a", map[int64]bool{5: false, 6: true, 7: false}))
	require.Empty(t, users("b", map[int64]bool{5: false, 6: false}))
	require.Empty(t, users("a", map[int64]bool{4: false}))

	k := strings.Repeat("k", maxBytes)
	for i := range 2 * maxRecent {
		write("ann", int64(i), func(r *Record) { r.Touch("put", "", []byte(k), nil) })
	}
	require.LessOrEqual(t, l.recent.bytes, maxRecentBytes)
	require.LessOrEqual(t, len(l.recent.writes), 3*maxRecent)
	require.Equal(t, []string{fmt.Sprint("ann", 2*maxRecent-1)},
		users(k, map[int64]bool{2*maxRecent - 1: false, 1: false}))
}
