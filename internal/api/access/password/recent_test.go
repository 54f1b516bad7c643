package password

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestMarksStayUntilTheyExpireAndThenGo(t *testing.T) {
	const lifetime = 5 // minutes, with one mark in each
	r, began := newRecent(1000), time.Unix(1000, 0)
	for n := range 200 {
		now := began.Add(time.Duration(n) * time.Minute)
		for earlier := range n {
			_, found := r.get([32]byte{byte(earlier)}, now)
			require.Equal(t, n-earlier < lifetime, found, "mark %d in minute %d", earlier, n)
		}
		r.add([32]byte{byte(n)}, n, now.Add(lifetime*time.Minute))
		// A generation has the marks of its own time, and copies of the older ones that were read.
		require.LessOrEqual(t, len(r.young)+len(r.old), 2*2*lifetime)
	}
}
