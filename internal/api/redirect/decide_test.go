package redirect

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/methods"
)

var (
	goClient = wire.Client{IsGo: true, HasConnection: true}
	goUser   = wire.Client{IsGo: true, HasConnection: true, HasToken: true}
	goLeader = wire.Client{IsGo: true, HasConnection: true, NeedsLeader: true}

	election    = wire.Health{Cause: wire.CauseNoQuorum, Stage: wire.StageSick}
	recovering  = wire.Health{Cause: wire.CauseNoQuorum, Stage: wire.StageRecovering}
	alone       = lasting(wire.CauseNoQuorum, wire.ElsewhereUnknown)
	othersServe = lasting(wire.CauseNoQuorum, wire.ElsewhereYes)
	allOut      = lasting(wire.CauseNoQuorum, wire.ElsewhereNo)
	hangs       = lasting(wire.CauseLateLog, wire.ElsewhereUnknown)
	corrupt     = lasting(wire.CauseCorrupt, wire.ElsewhereNo)
)

func lasting(c wire.Cause, e wire.Elsewhere) wire.Health {
	return wire.Health{Cause: c, Stage: wire.StageLasting, Elsewhere: e}
}

func callOf(path string, from wire.Client) Call {
	return Call{Method: methods.Of("/etcdserverpb." + path), From: from}
}

func TestDecide(t *testing.T) {
	var (
		put      = callOf("KV/Put", goClient)
		parts    = callOf("KV/RangeStream", goClient)
		watch    = callOf("Watch/Watch", goClient)
		renewals = callOf("Lease/LeaseKeepAlive", goClient)
		proxied  = wire.Client{IsGo: true, HasConnection: true, ViaProxy: true}
		repeats  = wire.Client{IsGo: true, HasConnection: true, RepeatsParts: true}
	)
	refused := func(c Call, n int) Call { return Call{Method: c.Method, From: c.From, Refusals: n} }
	missed := func(c Call) Call { return Call{Method: c.Method, From: c.From, MissesLogin: true} }
	upfront := Call{Method: methods.Method{Redirect: methods.Upfront}, From: goClient}
	for name, c := range map[string]struct {
		health wire.Health
		call   Call
		want   Verdict
	}{
		"a healthy member":        {wire.Health{}, put, Serve},
		"a sick member":           {election, put, Try},
		"another library":         {alone, callOf("KV/Put", wire.Client{}), Serve},
		"a call that stays":       {alone, callOf("Maintenance/Status", goClient), Serve},
		"the last refusal":        {alone, refused(put, StayAfter-1), Try},
		"no other endpoint":       {alone, refused(put, StayAfter), Keep},
		"back at a recovery":      {recovering, refused(put, 1), Keep},
		"several steps":           {alone, upfront, Refuse},
		"no better place":         {allOut, upfront, Try},
		"it requires a leader":    {alone, callOf("KV/Put", goLeader), Refuse},
		"a missed login":          {alone, missed(put), Refuse},
		"wrong data":              {corrupt, put, Refuse},
		"parts, healthy":          {wire.Health{}, parts, Try},
		"parts, second attempt":   {alone, refused(parts, 1), Keep},
		"parts of cairn's client": {alone, refused(callOf("KV/RangeStream", repeats), 1), Try},
		"parts behind a proxy":    {alone, callOf("KV/RangeStream", proxied), Serve},
		"parts at a recovery":     {recovering, parts, Serve},
		"a watch":                 {alone, watch, Refuse},
		"a watch in an election":  {election, watch, Serve},
		"a watch, a missed login": {election, missed(watch), Refuse},
		"a watch behind a proxy":  {alone, callOf("Watch/Watch", proxied), Serve},
		"renewals, no quorum":     {alone, renewals, Refuse},
		"renewals, a late disk":   {hangs, renewals, Serve},
	} {
		assert.Equal(t, c.want, Decide(State{Health: c.health}, c.call), name)
	}
	assert.Equal(t, Try, Decide(State{DiskFull: true}, put), "a full disk")
}

func TestWhenACallSpendsItsSecondAttempt(t *testing.T) {
	const stays = time.Duration(-1)
	for name, c := range map[string]struct {
		member      State
		from        wire.Client
		spare, hold time.Duration
	}{
		"an election":          {State{Health: election}, goClient, forever, stays},
		"all are out":          {State{Health: allOut}, goClient, forever, stays},
		"a member that starts": {State{Starts: true}, goClient, forever, 0},
		"a late disk":          {State{Health: hangs}, goClient, forever, 0},
		"it requires a leader": {State{Health: alone}, goLeader, forever, 0},
		"a young outage":       {State{Health: alone, SickFor: 2}, goClient, forever, 5},
		"an old outage":        {State{Health: alone, SickFor: 9}, goClient, forever, 0},
		"a near deadline":      {State{Health: alone, SickFor: 2}, goClient, 3, 3},
	} {
		c.member.RequestTimeout = 7
		leaves, hold := decideReset(c.member, c.from, c.spare)
		if !leaves {
			hold = stays
		}
		assert.Equal(t, c.hold, hold, name)
	}
}

func TestWhenAStreamLeavesASickMember(t *testing.T) {
	const never = time.Duration(-1)
	var (
		watch    = callOf("Watch/Watch", goClient)
		user     = callOf("Watch/Watch", goUser)
		hurried  = callOf("Watch/Watch", goLeader)
		foreign  = callOf("Watch/Watch", wire.Client{})
		oneWay   = callOf("Watch/Watch", wire.Client{IsGo: true, HasToken: true, NeedsLeader: true})
		renewals = callOf("Lease/LeaseKeepAlive", goUser)

		some, plain = streamUse{}, streamUse{plain: true}
		short, long = streamUse{ttl: 6 * time.Second}, streamUse{ttl: time.Minute}
	)
	for name, c := range map[string]struct {
		stream Call
		health wire.Health
		use    streamUse
		after  time.Duration
	}{
		"a free move":                  {watch, alone, some, 0},
		"a plain watch":                {watch, alone, plain, 3 * time.Second},
		"a plain watch, a late disk":   {watch, hangs, plain, 3 * time.Second},
		"it requires a leader":         {hurried, alone, plain, 0},
		"it could not come back":       {oneWay, alone, some, never},
		"an election":                  {watch, election, some, never},
		"all are out":                  {watch, allOut, some, never},
		"a login, perhaps in vain":     {user, alone, some, 3 * time.Second},
		"the end of an election":       {user, othersServe, some, 3 * time.Second},
		"a quorum has overtaken it":    {user, hangs, some, 0},
		"a long lease":                 {renewals, alone, long, 3 * time.Second},
		"a short lease":                {renewals, alone, short, time.Second},
		"the leader renews":            {renewals, hangs, long, never},
		"a client that does not retry": {foreign, othersServe, some, never},
		"wrong data":                   {foreign, corrupt, some, 0},
	} {
		after := never
		if c.stream.needsAnother(c.health) {
			after = c.stream.patience(c.health, c.use, time.Second)
		}
		assert.Equal(t, c.after, after, name)
	}
}

func TestAStreamKnowsItsShortestLease(t *testing.T) {
	var s OpenStream
	for _, ttl := range []int64{0, 60, 5, 0, 30} { // 0 is for a lease that has ended
		s.Renewed(ttl)
	}
	assert.EqualValues(t, 5, s.shortestTTL.Load())
}
