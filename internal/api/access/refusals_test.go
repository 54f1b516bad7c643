package access

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestFailedLoginsAreBoundedAndEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRefusals(quiet)
		for i := range 2 * maxStreaks {
			r.Login("app", fmt.Sprintf("[fd00::1]:%d", i))
			r.Login("app", fmt.Sprintf("[fd01::%x]:1", i))
		}
		require.Len(t, r.FailedLogins(), maxStreaks)
		require.Equal(t, 2*maxStreaks, r.FailedLogins()["fd00::1"])
		time.Sleep(failuresKept)
		r.Login("app", "[fd00::1]:1")
		require.Equal(t, map[string]int{"fd00::1": 1}, r.FailedLogins())
	})
}

func TestOnlyAKeptTokenCountsAsRefusedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRefusals(quiet)
		for i := range 10 {
			for range 50 { // calls that are under way together
				r.Token("kept", "10.0.0.1:1", wire.ErrInvalidAuthToken)
				r.Token(fmt.Sprint("renewed", i), "10.0.0.2:1", wire.ErrInvalidAuthToken)
				r.Token("valid", "10.0.0.3:1", wire.ErrTimeout)
			}
			time.Sleep(time.Second)
		}
		require.Equal(t, map[string]int{"10.0.0.1": 10, "10.0.0.2": 1}, r.RefusedTokens())
		time.Sleep(failuresKept)
		require.Empty(t, r.RefusedTokens())
	})
}
