package client_test

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

// A call without a deadline has to end, too, if each member refuses it for ever.
func TestRefusalsCountAsAttemptsOnlyAfterARequestTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := startInMemory(t, func(cfg *client.Config) { cfg.MaxUnaryRetries = 3 })
		failing(s, "KV/Put", math.MaxInt32,
			status.Error(codes.DeadlineExceeded, refusal.Prefix+"it is sick"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		_, err := c.Put(ctx, "a", "1")
		require.ErrorContains(t, err, "it is sick")
		require.Less(t, time.Since(began), time.Second, "the program has chosen 3 attempts")

		began = time.Now()
		_, err = c.Put(context.WithValue(ctx, refusal.Patient{}, true), "a", "1")
		require.ErrorContains(t, err, "it is sick")
		require.GreaterOrEqual(t, time.Since(began), 7*time.Second)
		require.Less(t, time.Since(began), 9*time.Second)
	})
}

func TestAProgramGetsTheAttemptsThatItHasChosen(t *testing.T) {
	for _, attempts := range []int{1, 100} {
		synctest.Test(t, func(t *testing.T) {
			s, c := startInMemory(t, func(cfg *client.Config) {
				cfg.MaxUnaryRetries = uint(attempts)
			})
			failing(s, "KV/Put", math.MaxInt32,
				status.Error(codes.DeadlineExceeded, refusal.Prefix+"it is sick"))
			_, err := c.Put(t.Context(), "a", "1")
			require.ErrorContains(t, err, "it is sick")
			require.Len(t, s.Calls("KV/Put"), attempts)
		})
	}
}
