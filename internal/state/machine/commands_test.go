package machine

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// raiseToLevel4 is what the releases up to 0.11.0 have written.
var raiseToLevel4 = wire.AppendString(wire.AppendString(nil, 1, level4Key), 2, "upgraded")

// samples returns one command of each name.
func samples(t *testing.T) map[string]*wire.Command {
	rule := limits.Rule{Target: limits.Target{Kind: limits.Prefix, Name: []byte("q")}, MaxKeys: 1}
	var none *history.History
	founded := none.Begin(history.Founded, history.Mark{Index: 4, Term: 2, Sum: 9}, 1)
	return map[string]*wire.Command{
		"/3/limits": v2Entry(wire.V2Put, LimitsRecord, string(rule.Append(nil))),
		"/3/mirror": v2Entry(wire.V2Put, MirrorRecord, "/v2"),
		"/3/repeat": {Kind: wire.KindV2,
			Body: RepeatBody(wire.KindPut, wire.AppendString(nil, 1, "k"))},
		"cairn/once":          rangeEntry(StartRequests(newTrio(t).View().Cluster)),
		"cairn/etcd":          rangeEntry(BesideEtcd()),
		"cairn/history":       rangeEntry(BeginHistory(history.Forced)),
		"cairn/history/etcd":  rangeEntry(ShareHistory(founded)),
		"cairn/history/cairn": rangeEntry(ResumeHistory()),
		"cairn/level/4":       rangeEntry(raiseToLevel4),
		"cairn/level/5":       rangeEntry(RaiseLevel(history.Upgraded)),
		"cairn/charter":       rangeEntry(NoteCharter("0123456789abcdef")),
		"cairn/revision":      rangeEntry(RaiseRevision(6_000_000_000_000)),
	}
}

// Logs and archives have these bytes, and other releases read them.
var recorded = map[string]string{
	"/3/limits": "\x1aA\x82\x97\"=\x12\x03PUT\x1a\t/3/limits\"+" +
		`{"kind":"prefix","name":"cQ==","maxKeys":1}` + "\xa2\x06\x02\b\x01",
	"/3/mirror": "\x1a\x19\x82\x97\"\x15\x12\x03PUT\x1a\t/3/mirror\"\x03/v2\xa2\x06\x02\b\x01",
	"/3/repeat": "\x1a\x1e\x82\x97\"\x1a\x12\x03PUT\x1a\t/3/repeat\"\b\"\x03\n\x01k" +
		"\xa2\x06\x00\xa2\x06\x00",
	"cairn/once":    "\x1a\x14\n\ncairn/once\x12\x061 2 3 \xa2\x06\x00",
	"cairn/etcd":    "\x1a\f\n\ncairn/etcd\xa2\x06\x00",
	"cairn/history": "\x1a\x17\n\rcairn/history\x12\x06forced\xa2\x06\x00",
	"cairn/history/etcd": "\x1a\xbb\x01\n\x12cairn/history/etcd\x12\xa4\x01" +
		`{"level":3,"id":"0000000000000009","kind":"founded","log":{"root":"0000000000000009",` +
		`"since":4,"marks":[{"index":4,"term":2,"sum":"0000000000000009"}],"etcd":true}}` +
		"\xa2\x06\x00",
	"cairn/history/cairn": "\x1a\x15\n\x13cairn/history/cairn\xa2\x06\x00",
	"cairn/level/4":       "\x1a\x19\n\rcairn/level/4\x12\bupgraded\xa2\x06\x00",
	"cairn/level/5":       "\x1a\x19\n\rcairn/level/5\x12\bupgraded\xa2\x06\x00",
	"cairn/charter":       "\x1a!\n\rcairn/charter\x12\x100123456789abcdef\xa2\x06\x00",
	"cairn/revision":      "\x1a\x1f\n\x0ecairn/revision\x12\r6000000000000\xa2\x06\x00",
}

func TestOwnCommandsKeepTheirBytes(t *testing.T) {
	all := samples(t)
	require.Len(t, ownCommands, len(all))
	for _, row := range ownCommands {
		c := all[row.name]
		require.NotNil(t, c, "add a sample of %s, and record its bytes", row.name)
		require.Equal(t, recorded[row.name], string(wire.AppendCommand(nil, c)), row.name)
		require.True(t, Known(c), row.name)
		require.Equal(t, row.purpose, Purpose(c))
	}
}

func TestEachRowIsComplete(t *testing.T) {
	page, err := os.ReadFile("../../../docs/format/peer.md")
	require.NoError(t, err)
	for _, row := range ownCommands {
		inRange := strings.HasPrefix(row.name, ownKeys)
		require.Equal(t, inRange, row.carrier == wire.KindRange, row.name)
		require.Equal(t, inRange, row.apply != nil || row.history != nil, row.name)
		require.Equal(t, !inRange, row.request != nil, row.name)
		require.NotEmpty(t, row.purpose, row.name)
		require.LessOrEqual(t, row.level, wire.CurrentLevel, row.name)
		require.Regexp(t, fmt.Sprintf("(?m)^\\| %d \\|.*`%s`", row.level, row.name), string(page))
	}
}

func TestACommandAboveTheLevelIsRefused(t *testing.T) {
	m := newTrio(t)
	refused := func() (names []string) {
		for name, c := range samples(t) {
			if m.View().CheckLevel(c.Kind, c.Body) != nil {
				names = append(names, name)
			}
		}
		return names
	}
	require.ElementsMatch(t, []string{"cairn/history", "cairn/history/etcd", "cairn/history/cairn",
		"cairn/charter", "cairn/revision"}, refused())
	require.ErrorContains(t, m.View().CheckLevel(wire.KindRange, ResumeHistory()),
		"cairn upgrade finish")
	require.NoError(t, m.do(rangeEntry(BeginHistory(history.Upgraded))))
	require.Equal(t, wire.Level3, m.View().Level())
	require.ElementsMatch(t, []string{"cairn/charter", "cairn/revision"}, refused())
	require.NoError(t, m.do(rangeEntry(RaiseLevel(history.Upgraded))))
	require.Empty(t, refused())

	require.NoError(t, m.View().CheckLevel(wire.KindRange, nil))
	require.NoError(t, m.View().CheckLevel(wire.KindV2, v2Entry(wire.V2Put, "/1/a", "").Body))
	require.Error(t, m.View().CheckLevel(wire.KindRange, wire.AppendString(nil, 1, "cairn/next")))
	require.Error(t, m.View().CheckLevel(wire.KindV2, v2Entry(wire.V2Put, "/3/next", "").Body))
}

func TestNoBackupHasTheCharter(t *testing.T) {
	m := newTrio(t)
	require.NoError(t, m.do(rangeEntry(RaiseLevel(history.Upgraded))))
	require.NoError(t, m.do(rangeEntry(NoteCharter("t"))))
	require.Equal(t, cluster.Charter{Size: 3, Token: "t"}, m.View().Cluster.Charter())
	record, differs := m.View().ForBackup()[engine.Cluster][cluster.CharterKey]
	require.True(t, differs && record == nil)
}
