package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/replica"
)

// A cluster of one would lose its quorum with the promotion of a learner that does not answer.
func TestOnlyALivingLearnerIsPromoted(t *testing.T) {
	for seed := range uint64(5) {
		s := scenario(t, seed, faultlessPlan(1))
		leader, learner := s.leader(), s.newMember(true)
		learner.id.AutoPromote = true
		leader.onLoop(func() {
			leader.replica.ChangeMember(leader.local(), leader.ticket(func(replica.Answer) {}),
				add(learner))
		})
		require.True(t, s.until(20*time.Second, func() bool {
			return learner.up && learner.machine.Applied() == leader.machine.Applied() &&
				len(learner.machine.View().Cluster.Members()) == 2
		}))
		s.run(200 * time.Millisecond)
		learner.pause(5 * time.Second) // its connections stay open
		votes := func() bool {
			m, _ := leader.machine.View().Cluster.Member(learner.id.ID)
			return !m.IsLearner
		}
		require.False(t, s.until(5*time.Second, votes))
		require.True(t, s.until(10*time.Second, votes))
	}
}
