package client_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestEachWriteTakesEffectOnceThroughARestart(t *testing.T) {
	s := cairntest.New(t)
	c := s.Client()
	var wg sync.WaitGroup
	var restarted atomic.Bool
	var writes [20]atomic.Int64
	for i := range writes {
		wg.Go(func() {
			for last := false; !last; writes[i].Add(1) {
				last = restarted.Load()
				if _, err := c.Put(soon(t), fmt.Sprint(i), ""); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	testtime.Until(t, "ten writes", func() bool { return writes[0].Load() >= 10 })
	s.Stop()
	s.Start()
	restarted.Store(true)
	wg.Wait()
	for i := range 20 {
		r, err := c.Get(soon(t), fmt.Sprint(i))
		require.NoError(t, err)
		require.Equal(t, writes[i].Load(), r.Kvs[0].Version)
	}
}
