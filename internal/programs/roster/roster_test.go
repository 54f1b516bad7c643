package roster

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/wire/follow"
)

func fixture(t testing.TB, name string) string {
	value, err := os.ReadFile("testdata/" + name + ".json")
	require.NoError(t, err)
	return strings.TrimSpace(string(value))
}

func read(pairs ...string) *Roster {
	r := Reader{Service: "web"}
	for i := 0; i < len(pairs); i += 2 {
		r.Put(&mvccpb.KeyValue{Key: []byte(Prefix("web") + pairs[i]), Value: []byte(pairs[i+1]),
			ModRevision: 100})
	}
	return r.Roster(follow.Position{Cluster: 7, History: "h2", Revision: 100})
}

func TestTheStoredKeysOpen(t *testing.T) {
	for _, name := range []string{"record-2-failed", "record-2-proven"} {
		r, err := Decode([]byte(fixture(t, name)))
		require.NoError(t, err)
		require.Equal(t, fixture(t, name), r.Encode())
	}
	for _, name := range []string{"state-1-turn", "state-1-halt"} {
		s, err := DecodeState([]byte(fixture(t, name)))
		require.NoError(t, err)
		require.Equal(t, fixture(t, name), s.Encode())
	}
	s := read(StateName, fixture(t, "state-1-turn"), "10.0.0.1:80", fixture(t, "record-2-failed")).
		Observe()
	require.EqualError(t, s.Halt, "the settings of revision 57 have failed at 10.0.0.1:80 on web-1: "+
		"the program has ended: exit status 7")
	require.Nil(t, s.Turn)
}

func TestTheRecordsOfTheFirstVersionOpen(t *testing.T) {
	r := read("a:1", fixture(t, "record-1-held"), "a:1/alive", "", "b:1",
		fixture(t, "record-1-trying"))
	a, b := r.Entries[0], r.Entries[1]
	require.Equal(t, []any{Serving, "web-2", int64(4)}, []any{a.Phase, a.Machine, a.Runs.Change})
	require.Equal(t, []any{Unhealthy, ChecksFailed, "connection refused"},
		[]any{b.Phase, b.Reason, b.Cause})
	require.False(t, a.Follows())

	for cause, inOrder := range map[string]bool{"it was stopped": true,
		"the program has ended: exit status 0": true, "the program has ended: exit status 1": false} {
		ended, err := Decode([]byte(`{"version":1,"state":"ended","cause":"` + cause + `"}`))
		require.NoError(t, err)
		require.Equal(t, inOrder, ended.WasStopped(), cause)
	}
}

func TestARetryEndsOnlyAHalt(t *testing.T) {
	_, halt := read(StateName, fixture(t, "state-1-turn")).AfterRetry("ann")
	require.Nil(t, halt)

	r := read(StateName, fixture(t, "state-1-halt"))
	next, halt := r.AfterRetry("ann")
	require.Equal(t, Vanished, halt.Reason)
	require.Equal(t, [3]int64{4, 100, 100}, [3]int64{next.Stable, next.Target, next.RetriedAt})
	require.Nil(t, next.Halt)

	r.At.History = "h3" // no instance has run since the restore
	next, halt = r.AfterRetry("ann")
	require.Equal(t, Restored, halt.Reason)
	require.Equal(t, State{ID: "ann.100", Cluster: 7, History: "h3", Target: 100, RetriedAt: 100},
		next)
}

// Instances of all releases compare their IDs.
func TestTheIDOfALayerStaysAndHidesTheValues(t *testing.T) {
	layer := func(value string, revision int64) Layer {
		return LayerOf("a/",
			[]*mvccpb.KeyValue{{Key: []byte("a/b"), Value: []byte(value), ModRevision: revision}})
	}
	require.Equal(t, Layer{"a/", "7b2c8229c2f59a0e"}, layer("secret", 7))
	require.Equal(t, layer("secret", 7), layer("other", 7))
	require.NotEqual(t, layer("secret", 7), layer("secret", 8))
}

func TestTheKeysOfALaterReleaseAreNamed(t *testing.T) {
	const later = `{"version":3,"phase":{},"stable":{}}`
	r := read("a:1", later, "admin/b:1", later, StateName, later)
	require.Len(t, r.Entries, 1)
	require.ErrorContains(t, r.Entries[0].Unreadable, "has the version 3")
	require.ErrorContains(t, r.Observe().Halt, "has the version 3")
}

func FuzzAnyKeysGiveARoster(f *testing.F) {
	f.Add(fixture(f, "record-1-held"), fixture(f, "state-1-halt"), true)
	f.Add(fixture(f, "record-2-failed"), fixture(f, "state-1-turn"), true)
	f.Add(fixture(f, "record-2-proven"), fixture(f, "state-1-turn"), false)
	f.Fuzz(func(t *testing.T, value, state string, alive bool) {
		r := read("a:1", value, StateName, state,
			map[bool]string{true: "a:1", false: "b:1"}[alive]+AliveSuffix, "")
		e := r.Find("a:1")
		require.Equal(t, alive, e.Alive)
		if halt := r.Observe().Halt; halt != nil {
			require.NotContains(t, halt.Error(), "\x1b")
		}
		if year := e.Since.UTC().Year(); e.Unreadable == nil && year >= 0 && year <= 9999 {
			again, err := Decode([]byte(e.Encode()))
			require.NoError(t, err)
			require.Equal(t, e.Encode(), again.Encode())
		}
	})
}
