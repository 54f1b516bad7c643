package virtual

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

func TestAWaitForAProcessorIsNoStandstill(t *testing.T) {
	after := func(now clockSample) time.Duration {
		return standstill(time.Minute, clockSample{cpu: time.Hour}, now)
	}
	require.Equal(t, time.Minute, after(clockSample{cpu: time.Hour}))
	require.Equal(t, 2*time.Minute, after(clockSample{cpu: time.Hour + time.Minute}))
	require.Equal(t, time.Minute+sampleEvery, after(clockSample{cpu: time.Hour, blocked: true}))
	require.Zero(t, after(clockSample{ticks: 1, cpu: 2 * time.Hour, blocked: true}))
}

func TestASampleTellsWorkFromWaiting(t *testing.T) {
	var stop atomic.Bool
	go func() {
		for !stop.Load() {
		}
	}()
	first := sampleClock(0)
	testtime.Until(t, "a busy sample", func() bool {
		now := sampleClock(0)
		return !now.blocked && now.cpu > first.cpu
	})

	stop.Store(true)
	testtime.Until(t, "a blocked sample", func() bool { return sampleClock(0).blocked })
}
