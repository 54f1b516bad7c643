package admin

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/wire"
)

type fixedHealth struct {
	health wire.Health
	broken error
}

func (f fixedHealth) Verdict() wire.Verdict { return wire.Verdict{Health: f.health} }

func (f fixedHealth) Broken() error { return f.broken }

func TestOnlyABrokenMemberNeedsARestart(t *testing.T) {
	for member, want := range map[fixedHealth][]int{
		{}: {200, 200},
		{health: wire.Health{Cause: wire.CauseLateLog, Stage: wire.StageSick}}:        {200, 503},
		{health: wire.Health{Cause: wire.CauseNoQuorum, Stage: wire.StageRecovering}}: {200, 503},
		{broken: errors.New("input/output error")}:                                    {503, 503},
	} {
		s := newSite(t, apitest.NewMember(t), func(c *Config) { c.Health = member })
		got := []int{s.do("GET", "/livez").Code, s.do("GET", "/readyz").Code}
		require.Equal(t, want, got, member)
	}
}
