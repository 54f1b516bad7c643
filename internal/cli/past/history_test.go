package past

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimesNeverRunBackwards(t *testing.T) {
	at := func(timeline string, second int64) *Revision {
		if second == 0 {
			return &Revision{Timeline: timeline}
		}
		return &Revision{Timeline: timeline, Time: time.Unix(second, 0)}
	}
	list := []*Revision{at("a", 9), at("a", 17), at("a", 0), at("a", 16), at("b", 3)}
	orderTimes(&Revision{Timeline: "a", latest: time.Unix(10, 0)}, list)
	require.Equal(t, []*Revision{at("a", 10), at("a", 16), at("a", 0), at("a", 16), at("b", 3)},
		list)
}
