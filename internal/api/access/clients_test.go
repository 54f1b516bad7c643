package access

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestWhatEachHeaderTellsOfAClient(t *testing.T) {
	for pair, want := range map[[2]string]wire.Client{
		{"client-api-version", "3.7"}:    {IsGo: true, FollowsGoAway: true},
		{"client-api-version", "3.5"}:    {IsGo: true, IsGo35: true, FollowsGoAway: true},
		{"user-agent", "grpc-java/1.60"}: {FollowsGoAway: true},
		{"user-agent", "tonic/0.12"}:     {},
		{"x-forwarded-for", ""}:          {ViaProxy: true},
		{"forwarded", "1"}:               {ViaProxy: true},
		{"via", "1"}:                     {ViaProxy: true},
		{"x-request-id", "1"}:            {},
		{"token", "a.1"}:                 {HasToken: true},
		{"hasleader", "true"}:            {NeedsLeader: true},
		{"hasleader", "false"}:           {},
		{wire.RetryHeader, "1"}:          {AsksToLeave: true},
		{wire.HidesProgressKey, "true"}:  {HidesProgress: true},
		{wire.RepeatsPartsKey, "true"}:   {RepeatsParts: true},
	} {
		ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs(pair[:]...))
		assert.Equal(t, want, ClientOf(ctx), pair)
	}
}
