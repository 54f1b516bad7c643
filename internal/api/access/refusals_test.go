package access

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFailedLoginsAreBoundedAndEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRefusals(quiet)
		for i := range 100 {
			r.Login("app", fmt.Sprintf("[fd00::1]:%d", i))
			r.Login("app", fmt.Sprintf("10.0.0.%d:1", i))
		}
		require.Len(t, r.FailedLogins(), maxFailingHosts)
		require.Equal(t, 100, r.FailedLogins()["fd00::1"])
		time.Sleep(failuresKept)
		r.Login("app", "[fd00::1]:1")
		require.Equal(t, map[string]int{"fd00::1": 1}, r.FailedLogins())
	})
}
