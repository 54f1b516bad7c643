//go:build long

package client_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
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
