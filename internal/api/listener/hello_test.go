package listener

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// A balancer gives up on a starting member again and again. Its connections must not pile up.
func TestAHeldHandshakeEndsWhenItsClientLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, theirs := pipe(t)
		defer func() { _ = c.Close() }()
		release := make(chan struct{})
		defer close(release)
		ended := make(chan error, 1)
		go func() { ended <- c.holdHandshake(release) }()

		_, err := theirs.Write([]byte{20, 3, 3, 0, 1, 1}) // ChangeCipherSpec
		require.NoError(t, err)
		synctest.Wait()
		require.Empty(t, ended)

		require.NoError(t, theirs.Close())
		synctest.Wait()
		require.Len(t, ended, 1)
		require.Error(t, <-ended)
	})
}
