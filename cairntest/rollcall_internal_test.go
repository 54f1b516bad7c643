package cairntest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestARollCallWaitsForAClientThatMayStillRenew(t *testing.T) {
	for why, c := range map[string]struct {
		evidence
		kept, known bool
	}{
		"nobody renews it": {evidence{}, false, true},
		"renewed":          {evidence{renewed: true, answerDue: true}, true, true},
		"another library":  {evidence{unaskable: true}, true, true},
		"asked":            {evidence{answerDue: true, waited: time.Minute}, false, false},
		"new":              {evidence{firstMayFollow: true, waited: time.Second / 2}, false, false},
		"never renewed":    {evidence{firstMayFollow: true, waited: time.Minute}, false, true},
		"displaced":        {evidence{displaced: true, waited: time.Second}, false, false},
		"not back":         {evidence{displaced: true, waited: time.Minute}, false, true},
	} {
		kept, known := c.verdict()
		require.Equal(t, []bool{c.kept, c.known}, []bool{kept, known}, why)
	}
}
