package archivecmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/peer"
)

func TestWhichMemberMakesARestoreNeedless(t *testing.T) {
	for gate, skips := range map[string]struct{ restore, standby bool }{
		"":                 {true, true},
		doctor.GateQuorum:  {true, false},
		doctor.GateArchive: {false, false},
		doctor.GateUsers:   {true, false},
	} {
		listed := []peer.Standing{{URL: "a", Gate: gate}}
		require.Equal(t, skips.restore, checkRunning(listed, false) != nil, gate)
		require.Equal(t, skips.standby, checkRunning(listed, true) != nil, gate)
	}
}
