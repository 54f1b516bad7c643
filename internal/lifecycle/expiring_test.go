package lifecycle

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAFullExpiringMapOnlyRenewsItsKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m expiringMap[int, string]
		for key := range maxCallers + 1 {
			m.put(key, "first", time.Minute)
		}
		require.Len(t, m.current(), maxCallers)
		require.NotContains(t, m.current(), maxCallers)

		time.Sleep(40 * time.Second)
		m.put(0, "renewed", time.Minute)
		time.Sleep(40 * time.Second)
		require.Len(t, m.current(), 1)
		require.Equal(t, "renewed", m.current()[0].value)
		m.remove(0)
		require.Empty(t, m.current())
	})
}
