package queuecmd

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestNoTaskStartsWhileTooManyEndsAreNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ends, outage := newTaskEnds(func() {}), make(chan struct{})
		ran := make(chan struct{}, 2*maxUnstored)
		go func() {
			for range cap(ran) {
				ran <- struct{}{}
				ends.addWith(func(end func()) { go end() }, "task", func(func()) error {
					<-outage
					return nil
				})
			}
		}()
		synctest.Wait()
		require.Len(t, ran, maxUnstored)
		close(outage)
		synctest.Wait()
		require.Len(t, ran, cap(ran))
		require.NoError(t, ends.wait())
	})
}
