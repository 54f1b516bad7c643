package election_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/concurrency"
	"github.com/cairn-kv/cairn/client/election"
	"github.com/cairn-kv/cairn/client/lock"
)

// One process leads at a time. When it crashes or steps down, another one takes over.
func TestLeadership(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	leaders := make(chan string)
	watching, stop := context.WithCancel(soon(t))
	go func() {
		defer close(leaders)
		e := election.Election{Client: s.Client(), Name: "indexer"}
		for id, err := range e.Leaders(watching) {
			if err == nil {
				leaders <- id
			}
		}
	}()
	require.Empty(t, <-leaders)

	lead := make(chan string)
	results := make(chan error, 2)
	down := errors.New("stepped down")
	var tokens []int64
	run := func(id string) {
		c := s.Client()
		results <- election.Election{Client: c, Name: "indexer", ID: id}.Run(soon(t),
			func(ctx context.Context, h *lock.Held) error {
				tokens = append(tokens, h.Token())
				lead <- id
				if _, err := h.Guarded().Put(ctx, "indexer/last", id); err != nil {
					return err
				}
				<-lead
				return down
			})
	}
	go run("a")
	require.Equal(t, "a", <-lead)
	require.Equal(t, "a", <-leaders)
	go run("b")
	session, err := concurrency.NewSession(s.Client())
	require.NoError(t, err)
	resp, err := concurrency.NewElection(session, "indexer").Leader(soon(t))
	require.NoError(t, err)
	require.Equal(t, "a", string(resp.Kvs[0].Value))

	lead <- ""
	require.Equal(t, down, <-results)
	require.Equal(t, "b", <-lead)
	for id := range leaders { // there may have been none for a moment
		if id == "b" {
			break
		}
	}
	lead <- ""
	require.Equal(t, down, <-results)
	require.Empty(t, <-leaders)
	require.Less(t, tokens[0], tokens[1])
	stop()
	for range leaders {
	}
}

// If the lease is lost, the context of the leader ends, and it takes part again, whatever lead
// returns.
func TestALeaderThatLosesItsLease(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	admin := s.Client()
	times := 0
	err := election.Election{Client: s.Client(), Name: "e", ID: "a"}.Run(soon(t),
		func(ctx context.Context, h *lock.Held) error {
			if times++; times == 3 {
				return nil
			}
			leases, err := admin.Leases(ctx)
			require.NoError(t, err)
			_, err = admin.Revoke(ctx, leases.Leases[0].ID)
			require.NoError(t, err)
			if times == 1 { // the server tells it
				_, err := h.Guarded().Put(ctx, "e/state", "")
				require.Equal(t, client.ErrGuard, err)
				return err
			}
			<-ctx.Done() // with the next renewal
			require.ErrorIs(t, context.Cause(ctx), lock.ErrLost)
			return ctx.Err()
		})
	require.NoError(t, err)
	require.Equal(t, 3, times)
}

func TestAnElectionEndsWithItsClient(t *testing.T) {
	t.Parallel()
	c := cairntest.New(t).Client()
	e := election.Election{Client: c, Name: "e", ID: "a"}
	ended := make(chan error)
	go func() {
		for _, err := range e.Leaders(soon(t)) {
			if err != nil {
				ended <- err
			}
		}
	}()
	leads := make(chan bool)
	go func() {
		ended <- e.Run(soon(t), func(ctx context.Context, _ *lock.Held) error {
			leads <- true
			<-ctx.Done()
			return ctx.Err()
		})
	}()
	<-leads
	require.NoError(t, c.Close())
	for range 2 {
		err := <-ended
		require.Error(t, err)
		require.NotErrorIs(t, err, context.DeadlineExceeded)
	}
}

// Candidates that come at the same time may exceed a limit. They try again.
func TestCandidatesWithARateLimit(t *testing.T) {
	t.Parallel()
	c := cairntest.New(t).Client()
	require.NoError(t, c.LimitSet(soon(t), client.Limit{WritesPerSecond: 1, WriteBurst: 1,
		LimitTarget: client.LimitTarget{Kind: client.LimitPrefix, Name: []byte("e/")}}))
	ended := make(chan error)
	for range 3 {
		go func() {
			ended <- election.Election{Client: c, Name: "e", ID: "a"}.Run(soon(t),
				func(context.Context, *lock.Held) error { return nil })
		}()
	}
	for range 3 {
		require.NoError(t, <-ended)
	}
}
