//go:build e2e && linux

package usecases

import (
	"fmt"

	"github.com/stretchr/testify/require"
)

// busyScript works until the file "finish" exists. The kernel's lock of the file "busy" shows
// whether one of its processes is left.
const busyScript = `exec 9>busy; flock 9; echo begun; until [ -e finish ]; do sleep 0.1; done`

var (
	victimSeconds = fmt.Sprint(victimTTL.Seconds())
	// bystanderSeconds outlasts each scene.
	bystanderSeconds = "3600"
)

// needsFence reports whether the cookbook allows the next holder to begin beside the victim.
func (m mishap) needsFence() bool { return m.is(leaseRevoked, keyDeleted) }

// The victim succeeds only if it has kept the lock, and its command ends before the next one.
func checkLock(s *scene) {
	victim := s.victim("lock", "job", "--ttl", victimSeconds, "--", "sh", "-c", busyScript)
	victim.says("begun")
	rival := s.bystander("lock", "job", "--ttl", bystanderSeconds, "--",
		"sh", "-c", "flock -n busy echo alone; flock busy true")
	s.strike(victim, s.leasedKeys("job/", 2)[0])
	if s.mishap == noMishap {
		s.touch("finish")
	}
	require.Equal(s.t, s.mishap == noMishap, victim.exitCode() == 0, victim.out)
	require.Zero(s.t, rival.exitCode(), rival.out)
	if !s.mishap.needsFence() {
		require.Contains(s.t, rival.out.String(), "alone")
	}
	s.leasedKeys("job/", 0)
}

// A leader that has lost its key ends with an error, and the next candidate leads. The lease of
// elect lasts a minute, so it outlives the outage.
func checkElect(s *scene) {
	victim := s.victim("elect", "boss", "victim")
	victim.says("victim\n")
	rival := s.bystander("elect", "boss", "rival")
	s.strike(victim, s.leasedKeys("boss/", 2)[0])
	keepsLeading := s.mishap.is(noMishap, clusterDown)
	if keepsLeading {
		require.Equal(s.t, "victim", string(s.leasedKeys("boss/", 2)[0].Value))
		require.NotContains(s.t, rival.out.String(), "rival\n")
		require.False(s.t, victim.ended(), victim.out)
		victim.harm("SIGTERM")
	}
	require.Equal(s.t, keepsLeading || s.mishap == processStopped, victim.exitCode() == 0,
		victim.out)
	rival.says("rival\n")
	require.Equal(s.t, "rival", string(s.leasedKeys("boss/", 1)[0].Value))
}
