package traffic

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

func TestDecide(t *testing.T) {
	var (
		put      = methods.Of("/etcdserverpb.KV/Put").ServedBy
		read     = methods.Of("/etcdserverpb.KV/Range").ServedBy
		snapshot = methods.Of("/etcdserverpb.Maintenance/Snapshot").ServedBy
		status   = methods.Of("/etcdserverpb.Maintenance/Status").ServedBy

		voter       = Member{HasData: true}
		learner     = Member{HasData: true, Learner: true}
		joiner      = Member{HasData: true, Learner: true, Joins: true}
		restarted   = Member{HasData: true, Gate: "no quorum"}
		empty       = Member{Gate: "no quorum"}
		unprotected = Member{HasData: true, Gate: "no password", Unprotected: true}
	)
	clients := [...]wire.Client{{}, {ViaGateway: true, ViaProxy: true}, {ViaProxy: true},
		{IsGo: true, ViaProxy: true}, {IsGo: true, IsEarly: true}}
	type byClient = [len(clients)]Verdict
	all := func(v Verdict) byClient { return byClient{v, v, v, v, v} }
	nobody := byClient{Wait, Wait, Refuse, Redirect, Refuse}
	lastResort := byClient{Wait, Wait, Refuse, Redirect, Serve}

	for name, c := range map[string]struct {
		member   Member
		servedBy methods.States
		want     byClient
	}{
		"a put at a voter":             {voter, put, all(Serve)},
		"a put at a learner":           {learner, put, all(RefuseAsLearner)},
		"a read at a learner":          {learner, read, all(Serve)},
		"a put at a joiner":            {joiner, put, nobody},
		"a read at a joiner":           {joiner, read, lastResort},
		"a snapshot of a joiner":       {joiner, snapshot, lastResort},
		"the status of a joiner":       {joiner, status, all(Serve)},
		"a put after a restart":        {restarted, put, nobody},
		"a read after a restart":       {restarted, read, lastResort},
		"a snapshot after a restart":   {restarted, snapshot, nobody},
		"a read without data":          {empty, read, nobody},
		"the status without data":      {empty, status, all(Serve)},
		"a read before authentication": {unprotected, read, nobody},
		"the status before a password": {unprotected, status, all(Serve)},
	} {
		var got byClient
		for i, from := range clients {
			got[i] = Decide(c.member, c.servedBy, from)
		}
		assert.Equal(t, c.want, got, name)
	}
}

func TestOnlyDiagnosisPassesAClosedGate(t *testing.T) {
	for path, m := range methods.All() {
		if m.ServedBy.Has(methods.Starting) {
			assert.NotEqual(t, methods.Keys, m.Permission, "%s could show missing data", path)
		}
	}
}
