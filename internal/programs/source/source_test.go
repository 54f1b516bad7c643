package source

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/fakekv"
)

func TestAQueueBelowAPrefixCountsForNoLimit(t *testing.T) {
	server, megabyte := fakekv.Start(t), strings.Repeat("x", 1<<20)
	c, err := client.New(client.Config{Endpoints: []string{server.Addr}})
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	fill := func(format string) {
		for i := range maxBytes>>20 + 1 {
			server.Set(fmt.Sprintf(format, i) + "=" + megabyte)
		}
	}
	shop := Source{Prefixes: []string{"shop/"}}

	server.Set("shop/size=1")
	server.Set(keylayout.MarkKey("shop/mails") + "=" + keylayout.MarkValue)
	fill("shop/mails/%019d")
	good, err := shop.Read(t.Context(), c)
	require.NoError(t, err)
	require.NoError(t, good.Settings.Refusal)
	require.Len(t, good.Settings.Keys[0], 1)

	fill("shop/setting%d")
	bad, err := shop.Read(t.Context(), c)
	require.NoError(t, err)
	require.ErrorContains(t, bad.Settings.Refusal, "the settings are too large")

	recalled, err := shop.Recall(t.Context(), c, good.Settings.Stamp.Revision, bad.Settings)
	require.NoError(t, err)
	require.Len(t, recalled.Keys[0], 1)
}

func TestAKeyThatItsFormLeavesOutIsNamed(t *testing.T) {
	server := fakekv.Start(t)
	c, err := client.New(client.Config{Endpoints: []string{server.Addr}})
	require.NoError(t, err)
	defer func() { _ = c.Close() }()
	server.Set("shop/size=1")
	server.Set(`shop/db:5432={"addr": "db:5432"}`)

	var said string
	notes := &keylayout.FormNotes{Say: func(text string) { said += text }}
	reading, err := Source{Prefixes: []string{"shop/"}, LeftOut: notes}.Read(t.Context(), c)
	require.NoError(t, err)
	require.Len(t, reading.Settings.Keys[0], 1)
	require.Contains(t, said, `"shop/db:5432" is left out`)
}
