package memory

import (
	"context"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOrderOfGrants(t *testing.T) {
	p := &Pool{Size: 100}
	var order []string
	ask := func(client string, class Class, atOnce bool) *Grant {
		g := p.NewGrant(client, nil)
		require.Equal(t, atOnce, g.Ask(50, class, func() { order = append(order, client) }))
		return g
	}
	first, second := ask("greedy", Ordinary, true), ask("greedy", Ordinary, true)
	third, modest := ask("greedy", Ordinary, false), ask("modest", Ordinary, false)
	overdrawn, arrived := ask("arrived", Arrived, true), ask("arrived", Arrived, false)
	require.True(t, overdrawn.Ask(1, Arrived, nil), "it must be able to end")
	require.Equal(t, Stats{Bytes: 151, Waiters: 3}, p.Stats())
	for _, g := range []*Grant{overdrawn, arrived, first, modest, second, third} {
		g.Release()
	}
	require.Equal(t, []string{"arrived", "modest", "greedy"}, order)
	require.Zero(t, p.Stats())
	require.Empty(t, p.clients)
}

func TestShortGrantsPassLargeOnes(t *testing.T) {
	p := &Pool{Size: 100, Spare: 10}
	ask := func(n int64, class Class) *Grant {
		g := p.NewGrant("", nil)
		g.Ask(n, class, func() {})
		return g
	}
	large, next := ask(100, Ordinary), ask(90, Ordinary)
	a, b, c := ask(10, Short), ask(10, Short), ask(10, Short)
	require.Equal(t, Stats{Bytes: 110, Waiters: 3}, p.Stats())
	a.Release()
	require.EqualValues(t, 10, b.Held())
	large.ShrinkTo(10)
	require.EqualValues(t, 90, next.Held())
	large.Release()
	require.EqualValues(t, 10, c.Held(), "it takes the part that is free first")
}

func TestAWaitEndsWithItsContext(t *testing.T) {
	p := &Pool{Size: 100}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	release, err := p.Take(ctx, 200)
	require.NoError(t, err)
	_, err = p.Take(ctx, 1)
	require.ErrorIs(t, err, context.Canceled)
	require.False(t, p.TryAdd(1, p.Size))
	release()
	require.Equal(t, Stats{Aborts: 1}, p.Stats())
}

func TestRequestsThatWaitHoldBackAProxy(t *testing.T) {
	p := Limit(64 << 20).NewPools(0)
	p.Requests.NewGrant("", nil).Ask(5<<20, Arrived, nil)
	waiting := p.Requests.NewGrant("", nil)
	waiting.Ask(1, Arrived, func() {})
	require.False(t, p.CanLend(12<<20))
	waiting.Release()
	require.True(t, p.CanLend(12<<20))
}

func TestOnlySlowClientsAreAborted(t *testing.T) {
	const never = 100
	for name, c := range map[string]struct {
		pace      Pace
		atOnce    int
		perSecond int
		alone     bool
		seconds   int
	}{
		"nobody waits":       {Reading, 0, 0, true, never},
		"reads nothing":      {Reading, 0, 0, false, 11},
		"reads enough":       {Reading, 0, 256 << 10, false, never},
		"reads half of that": {Reading, 0, 128 << 10, false, 21},
		"was quick at first": {Reading, 1 << 30, 1, false, 21},
		"sends enough":       {Sending, 0, 64 << 10, false, never},
		"sends single bytes": {Sending, 0, 1, false, 11},
		"has stopped":        {Sending, 1 << 20, 0, false, 6},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &Pool{Size: 1, Pace: c.pace}
			g, other := p.NewGrant("", nil), p.NewGrant("", nil)
			defer other.Release()
			g.Ask(1, Ordinary, nil)
			g.OnStall(func() bool { return true })
			g.Progress(c.atOnce)
			if !c.alone {
				other.Ask(1, Ordinary, func() {})
			}
			seconds := 0
			for ; seconds < never && p.Stats().Aborts == 0; seconds++ {
				if c.perSecond > 0 {
					g.Progress(c.perSecond)
				}
				time.Sleep(time.Second)
				synctest.Wait()
			}
			require.Equal(t, c.seconds, seconds, name)
		})
	}
}

func TestAPauseOfTheProcessDoesNotCount(t *testing.T) {
	const before, after = true, false
	for name, c := range map[string]struct {
		pace         Pace
		begins, last bool // when the grant begins, and when the client moves 8 MiB
		perSecond    int  // if it is not 0, the client moves no 8 MiB
		seconds      int  // from the pause to the abort
	}{
		"stopped sending":       {Sending, before, before, 0, 6},
		"stopped reading":       {Reading, before, before, 0, 21},
		"stops after the pause": {Sending, before, after, 0, 6},
		"sends single bytes":    {Sending, before, before, 1, 7},
		"reads too slowly":      {Reading, before, before, 128 << 10, 13},
		"is newer":              {Sending, after, after, 1, 11},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &Pool{Size: 1, Pace: c.pace, checking: true} // the test is the timer that is late
			g, other := p.NewGrant("", nil), p.NewGrant("", nil)
			defer other.Release()
			g.Ask(1, Ordinary, nil)
			time.Sleep(time.Second)
			for _, when := range []bool{before, after} {
				if when == c.begins {
					g.OnStall(func() bool { return true })
				}
				if when == before {
					time.Sleep(4 * time.Second)
				}
				if when == c.last && c.perSecond == 0 {
					g.Progress(8 << 20)
				} else if when == before && c.begins == before {
					g.Progress(0)
				}
				if when == before {
					time.Sleep(time.Minute)
				}
			}
			other.Ask(1, Ordinary, func() {})
			p.checkStalls(time.Minute)
			seconds := 0
			for ; seconds < 100 && p.Stats().Aborts == 0; seconds++ {
				if c.perSecond > 0 {
					g.Progress(c.perSecond)
				}
				time.Sleep(time.Second)
				synctest.Wait()
			}
			require.Equal(t, c.seconds, seconds, name)
		})
	}
}

// The calls that pile up during a pause are often the first ones that wait.
func TestTheTimerRunsBeforeAnybodyWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Pool{Size: 1, Pace: Sending}
		g := p.NewGrant("", nil)
		checks := func() bool {
			time.Sleep(time.Minute)
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.checking
		}
		g.OnStall(func() bool { return true })
		require.True(t, checks())
		g.Release()
		require.False(t, checks(), "an idle process must not wake")
	})
}

func TestTheDocumentedSum(t *testing.T) {
	doc, err := os.ReadFile("../../api/doc.go")
	require.NoError(t, err)
	rows := map[string]string{}
	for _, limit := range []Limit{256, 1024, 8192} {
		var sum int64
		for _, p := range (limit << 20).NewPools(2 << 20).All() {
			rows[p.Name] += fmt.Sprint(" +", (p.Size+p.Spare)>>20)
			sum += p.Size + p.Spare
		}
		rows["sum"] += fmt.Sprint(" +", sum>>20)
	}
	for name, sizes := range rows {
		require.Regexp(t, name+sizes+`\s`, string(doc))
	}
}

// The other half is for keys and values.
func TestPoolsFitIntoHalfOfALargeLimit(t *testing.T) {
	for limit := Limit(4 << 30); limit <= 1<<40; limit *= 2 {
		left := int64(limit / 2)
		for _, p := range limit.NewPools(2 << 20).All() {
			left -= p.Size + p.Spare
		}
		require.Positive(t, left, limit)
	}
}

func TestClientsOfOneSlowLinkOweTheRateTogether(t *testing.T) {
	const clients = 32
	for _, pace := range []Pace{Sending, Reading} {
		for link, aborts := range map[int64]int64{pace.Rate: 1, pace.Rate / 2: clients} {
			synctest.Test(t, func(t *testing.T) {
				p := &Pool{Size: clients, Pace: pace}
				var grants []*Grant
				for range clients + 1 {
					g := p.NewGrant("", nil)
					defer g.Release()
					if g.Ask(1, Ordinary, func() {}) {
						g.OnStall(func() bool { return true })
						grants = append(grants, g)
					}
				}
				for range 100 {
					grants[0].Progress(1) // the progress of the others must not hide this client
					for _, g := range grants[1:] {
						g.Progress(int(link / clients))
					}
					time.Sleep(time.Second)
				}
				require.Equal(t, aborts, p.Stats().Aborts, "%d bytes a second", link)
			})
		}
	}
}
