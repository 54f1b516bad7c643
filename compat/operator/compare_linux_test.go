package operator

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/damage"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestComparisonsBesideThePreviousReleaseAccuseOnlyTheDamagedMember(t *testing.T) {
	t.Parallel()
	g := &process.Group{T: t}
	for _, name := range []string{"a", "b", "c"} { // a new cluster of today has no way back
		m := process.NewMember(t, name, "--compact-hash-check-time", "1s",
			"--corrupt-check-time", "1s")
		m.Program, g.Members = previousRelease(t), append(g.Members, m)
	}
	g.Start()
	for _, m := range g.Members[1:] {
		m.Stop()
		m.Program = ""
		m.Start()
	}
	old, odd := g.Members[0], g.Members[1]
	c := g.Connect(old)
	alarms := func() (ids []uint64) {
		list, err := c.AlarmList(testtime.Context(t))
		require.NoError(t, err)
		for _, a := range list.Alarms {
			ids = append(ids, a.MemberID)
		}
		return ids
	}

	for _, leader := range []*process.Member{odd, old} {
		_, err := g.Connect(g.Leader()).MoveLeader(testtime.Context(t),
			g.Status(leader).Header.MemberId)
		require.NoError(t, err)
		// real time: nothing may happen, however few comparisons a slow machine makes.
		for began, i := time.Now(), 0; time.Since(began) < 4*time.Second || i < 7; i++ {
			put, err := c.Put(testtime.Context(t), fmt.Sprint(i%7), "value")
			require.NoError(t, err)
			if i%20 == 0 {
				_, err = c.Compact(testtime.Context(t), put.Header.Revision)
				require.NoError(t, err)
			}
		}
	}
	_, err := c.Put(testtime.Context(t), "last", "last value")
	require.NoError(t, err)
	g.Agree()
	require.Empty(t, alarms())

	id := g.Status(odd).Header.MemberId
	odd.Stop()
	damage.Value(t, odd, "last value")
	odd.Launch()
	testtime.Until(t, "the stored quarantine", func() bool {
		_, err := os.Stat(filepath.Join(odd.Dir, "member", "quarantine"))
		return err == nil
	})
	require.Equal(t, []uint64{id}, alarms())
}
