package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/wire"
)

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
		"cairn/level/4":       rangeEntry(RaiseLevel(history.Upgraded)),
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
}

func TestOwnCommandsKeepTheirBytes(t *testing.T) {
	for name, c := range samples(t) {
		require.Equal(t, recorded[name], string(wire.AppendCommand(nil, c)), name)
		require.True(t, Known(c), name)
	}
}
