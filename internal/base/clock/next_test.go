package clock

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTasksMeetAtMultiplesOfTheirPeriod(t *testing.T) {
	const ms = time.Millisecond
	for at, want := range map[time.Duration]time.Duration{
		0: 1000 * ms, 300 * ms: 700 * ms, 1900 * ms: 100 * ms, 999 * ms: 1001 * ms,
	} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(at)
			if got := UntilNext(time.Second); got != want {
				t.Errorf("at %v: %v, want %v", at, got, want)
			}
		})
	}
}
