package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSlowness(t *testing.T) {
	// Each letter is one step: S is a slow write of entries, E a slow write without entries, q a
	// quick write, and a dot a pause. A slow write or a pause takes 200 ms.
	for _, c := range []struct {
		name, steps string
		handsOver   bool
	}{
		{"three slow writes", "SSS", true},
		{"two slow writes", "SS", false},
		{"few requests", "S..S..S", true},
		{"throttled: quick after each pause", "SqqSqSqq", true},
		{"throttled, and a write without entries waits", "SEqSEqS", true},
		{"single slow writes", "S.qS.qS.qS", false},
		{"each burst begins with a slow write", "Sq...Sq...Sq", false},
		{"no entries show that the others are quicker", "EEEE", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var s slowness
			now, handsOver := time.Second, false
			for _, step := range c.steps {
				w := write{last: 1, lateSince: now}
				switch step {
				case 'q':
					now += time.Millisecond
				case 'E':
					w.last = 0
					fallthrough
				default:
					now += 200 * time.Millisecond
				}
				if step != '.' && s.tooSlow(now, w) {
					handsOver = true
				}
			}
			require.Equal(t, c.handsOver, handsOver)
		})
	}
}
