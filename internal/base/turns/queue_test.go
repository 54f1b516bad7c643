package turns

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func call(client, connection string, cost int64) *Call {
	return &Call{Who: Who{Client: client, Connection: connection}, Cost: cost, Size: 1}
}

// busy returns a queue whose window a call of "noisy" fills, and that call.
func busy(t *testing.T) (*Queue, *Call) {
	q, c := &Queue{Window: 1000, Limit: 1 << 20}, call("noisy", "0", 1000)
	require.Equal(t, Start, q.Add(c))
	return q, c
}

func flood(t *testing.T, q *Queue, n int, client, connection string, cost int64) {
	for range n {
		require.Equal(t, Wait, q.Add(call(client, connection, cost)))
	}
}

// serve ends first, and then n calls in turn. It returns the cost that each connection has got.
func serve(q *Queue, first *Call, n int) map[string]int64 {
	got := map[string]int64{}
	q.Done(first)
	for range n {
		c := q.Next()
		got[c.Client+"/"+c.Connection] += c.Cost
		q.Done(c)
	}
	return got
}

func TestClientsGetEqualCostAndThenTheirConnections(t *testing.T) {
	q, first := busy(t)
	flood(t, q, 1000, "a", "1", 1000)
	flood(t, q, 1000, "a", "2", 4000)
	flood(t, q, 1000, "b", "1", 2000)
	got := serve(q, first, 900)
	require.InDelta(t, got["b/1"], got["a/1"]+got["a/2"], 4000)
	require.InDelta(t, got["a/1"], got["a/2"], 4000)
}

func TestACallWithinItsShareDoesNotWait(t *testing.T) {
	q, _ := busy(t)
	flood(t, q, 100, "noisy", "0", 10)
	require.Equal(t, Start, q.Add(call("modest", "1", 300)))
	require.Equal(t, Wait, q.Add(call("modest", "1", 300)), "half of the window is its share")
	require.Equal(t, Wait, q.Add(call("modest", "1", 1)), "a connection keeps its order")
	require.Equal(t, Start, q.Add(call("noisy", "1", 200)), "another connection")
	require.Nil(t, q.Next())
}

func TestUrgentCallsPassTheirClientButNotEverybody(t *testing.T) {
	q, first := busy(t)
	flood(t, q, 100, "noisy", "0", 1000)
	urgent := func(cost int64) *Call {
		c := call("noisy", "urgent", cost)
		c.Urgent = true
		return c
	}
	require.Equal(t, Start, q.Add(urgent(10)))
	for range 100 {
		require.Equal(t, Wait, q.Add(urgent(1000)))
	}
	require.Equal(t, map[string]int64{"noisy/0": 5000, "noisy/urgent": 5000}, serve(q, first, 10))
}

func TestALargeCallWaitsForOneCallOfEachOtherFlow(t *testing.T) {
	q, first := busy(t)
	for i := range 10 {
		flood(t, q, 100, fmt.Sprint(i), "", 1000)
	}
	serve(q, first, 25)
	flood(t, q, 1, "large", "", 1<<40)
	require.EqualValues(t, MaxCost, serve(q, first, 11)["large/"])
}

func TestNewConnectionsDoNotStarveAnOldOne(t *testing.T) {
	q, first := busy(t)
	flood(t, q, 1000, "a", "old", 1000)
	var old int64
	for i := range 1000 {
		for q.Stats(0).Waiting < 1000-int(old/1000)+4 {
			flood(t, q, 1, "a", fmt.Sprint(i, "-", q.tickets), 1000)
		}
		old += serve(q, first, 1)["a/old"]
	}
	require.InDelta(t, 1000*1000/5, old, 50_000, "it is one of five")
}

func TestALongCallTakesOneSeat(t *testing.T) {
	q := &Queue{Window: 200, Seat: 100, Limit: 10}
	require.Equal(t, Start, q.Add(call("a", "", 1e6)))
	require.Equal(t, Start, q.Add(call("a", "", 1e6)))
	require.Equal(t, Wait, q.Add(call("b", "", 1e6)))
	require.Equal(t, Start, q.Add(call("c", "", 50)))
}

func TestAFullQueueRefusesTheLongest(t *testing.T) {
	q, _ := busy(t)
	q.Limit = 100
	flood(t, q, 99, "noisy", "0", 1000)
	require.Equal(t, Full, q.Add(call("noisy", "0", 1000)))
	flood(t, q, 12, "noisy", "2", 1000)
	require.Equal(t, Full, q.Add(call("noisy", "3", 1000)), "the rest is for other clients")
	flood(t, q, 12, "modest", "1", 1000)
	require.Equal(t, Full, q.Add(call("third", "3", 1000)), "the bound holds for everybody")
	require.Equal(t, Stats{Waiting: 123, Waited: 123, Refused: 3, Longest: []Waiter{
		{"noisy", "0", 111, time.Second}, {"modest", "1", 12, time.Second},
	}}, q.Stats(time.Second))
}

func TestRandomCallsKeepTheBoundsAndLeaveNothing(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	q := &Queue{Window: 1000, Limit: 200}
	var all []*Call
	order := map[Who]int{}
	started := func(c *Call) {
		require.Greater(t, c.Owner.(int), order[c.Who], "a connection keeps its order")
		order[c.Who] = c.Owner.(int)
	}
	for n := 1; n < 20_000 || len(all) > 0; n++ {
		if n < 20_000 && r.IntN(100) < 52 {
			c := call(fmt.Sprint(r.IntN(4)), fmt.Sprint(r.IntN(4)), 1<<r.IntN(10))
			c.Owner = n
			verdict := q.Add(c)
			if verdict == Start {
				started(c)
			}
			if verdict != Full {
				all = append(all, c)
			}
		} else if len(all) > 0 {
			i := r.IntN(len(all))
			q.Done(all[i])
			q.Done(all[i])
			all = slices.Delete(all, i, i+1)
		}
		for c := q.Next(); c != nil; c = q.Next() {
			started(c)
		}
		require.Less(t, max(q.inTurn, q.passing), q.Window+512)
		require.LessOrEqual(t, len(all), 250)
	}
	require.NotZero(t, q.stats.Refused)
	require.Zero(t, q.inTurn+q.passing+q.root.size)
	require.Empty(t, q.root.children)
	require.Empty(t, q.root.ready)
}
