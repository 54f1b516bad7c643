package sim

import (
	"time"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/wire"
)

// announcedLevel is the protocol level that members see of each other. Until plan.upgradeAt it is
// that of the previous release, so the cluster is founded below the level of this program.
func (s *system) announcedLevel() wire.Level {
	if s.w.now < s.plan.upgradeAt {
		return wire.CurrentLevel - 1
	}
	return wire.CurrentLevel
}

// finishUpgrade is an operator who runs "upgrade finish" each second, until it has had its effect.
func (s *system) finishUpgrade() {
	if s.settling || s.truth.machine.View().Level() == wire.CurrentLevel {
		return
	}
	s.w.after(time.Second, s.finishUpgrade)
	if m := s.randomMember(nil); m != nil {
		m.enter(m.life, func() error { return m.finishUpgrade() })
	}
}

func (m simulated) finishUpgrade() error {
	t := m.ticket(func(replica.Answer) {})
	m.onLoop(func() { m.replica.FinishUpgrade(t) })
	return nil
}
