package lifecycle

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/survey"
)

func TestGatesOpenInTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := make(chan error)
		check := func(context.Context) error { return <-results }
		pending := func() string { return "checking" }
		g := newGates([]gate{{"a", check, pending}, {"b", check, pending}})
		passed := make(chan error, 1)
		go func() { passed <- g.pass(t.Context(), nil, slog.New(slog.DiscardHandler)) }()
		after := func(result error) survey.Gate {
			results <- result
			synctest.Wait()
			return g.Closed()
		}
		require.Equal(t, survey.Gate{Name: "a", Reason: "EOF"}, after(io.EOF))
		require.True(t, g.Ahead("b"))
		require.Equal(t, survey.Gate{Name: "b", Reason: "checking"}, after(nil))
		require.False(t, g.Ahead("a"))
		require.Empty(t, passed)
		require.Zero(t, after(nil))
		require.NoError(t, <-passed)
	})
}

func TestACheckThatIsCutShortOpensNoGate(t *testing.T) {
	g := newGates([]gate{{name: "a", check: func(ctx context.Context) error {
		<-ctx.Done()
		return nil
	}, pending: func() string { return "checking" }}})
	departed := make(chan struct{})
	close(departed)
	require.ErrorIs(t, g.pass(t.Context(), departed, slog.New(slog.DiscardHandler)), ErrRemoved)
	require.True(t, g.Ahead("a"))
}
