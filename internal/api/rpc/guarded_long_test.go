//go:build long

package rpc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each burst needs more memory than there is. A stream works during and after them.
func TestBursts(t *testing.T) {
	withGuard(t, time.Nanosecond, func(f *fixture) {
		c := f.client()
		chat, text := c.stream(f, "Chat"), pattern(largeMessage)
		talk := func() {
			var answer string
			require.NoError(f, chat.SendMsg(text))
			require.NoError(f, chat.RecvMsg(&answer))
			require.Equal(f, text, answer)
		}
		talk()
		for _, b := range [][2]int{{80, 100_000}, {200, 40_000}, {1000, 3000}} {
			c.burst(f, b[0], b[1])
			talk()
			pause(10 * time.Second) // the windows become wide again
			talk()
		}
	})
}
