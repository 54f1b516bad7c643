package client

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOptionWithLogger(t *testing.T) {
	var log strings.Builder
	c := NewCtxClient(t.Context(), WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	c.GetLogger().Warn("hello")
	require.Contains(t, log.String(), "msg=hello")
}
