package listcmd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/test/fakekv"
)

func TestWaitReadsTheSettingsAgainBeforeItSucceeds(t *testing.T) {
	s := fakekv.Start(t)
	c, err := client.NewFromURL(s.Addr)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	s.Set("app/color=blue")
	blue, err := source.Source{Prefixes: []string{"app/"}}.Read(t.Context(), c)
	require.NoError(t, err)

	view, key := overview.New(), roster.Prefix("web")+"a:1"
	record := roster.Record{Phase: roster.Serving, Ready: true, Runs: blue.Settings.Stamp}
	view.Put(overview.Key{Name: key, Value: record.Encode(), Lease: 1})
	view.Put(overview.Key{Name: key + roster.AliveSuffix, Lease: 1})
	view.Put(overview.Key{Name: "web/a:1", Value: `{"Addr":"a:1"}`, Lease: 1, Created: 1})
	w, last := waiter{c: c}, &sight{service: view.At(time.Now()).Services[0]}
	for _, reached := range []bool{true, false} {
		p, err := w.judge(t.Context(), last)
		require.NoError(t, err)
		require.Equal(t, reached, p.Reached)
		s.Set("app/color=green")
	}
}
