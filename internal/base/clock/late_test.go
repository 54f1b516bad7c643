package clock

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestATimerTellsHowLateItIs(t *testing.T) {
	late := make(chan time.Duration)
	AfterFunc(-time.Minute, func(d time.Duration) { late <- d })
	require.GreaterOrEqual(t, <-late, time.Minute)
}
