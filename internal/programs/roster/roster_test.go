package roster

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

func fixture(t testing.TB, name string) string {
	value, err := os.ReadFile("testdata/record-1-" + name + ".json")
	require.NoError(t, err)
	return strings.TrimSpace(string(value))
}

func read(pairs ...string) *Roster {
	r := Reader{Service: "web"}
	for i := 0; i < len(pairs); i += 2 {
		r.Put([]byte(Prefix("web")+pairs[i]), []byte(pairs[i+1]))
	}
	return r.Roster(1)
}

func TestTheStoredRecordsOpen(t *testing.T) {
	for _, name := range []string{"held", "trying"} {
		r, err := Decode([]byte(fixture(t, name)))
		require.NoError(t, err)
		require.Equal(t, fixture(t, name), r.Encode())
	}
	r := read("10.0.0.2:80", fixture(t, "held"), "10.0.0.2:80/alive", "")
	require.EqualError(t, r.Halt(r.Entries[0].Wants), "the settings of revision 57 have failed at "+
		"10.0.0.1:80 on web-1: the program has ended: exit status 7")
	require.Nil(t, r.Halt(r.Entries[0].Runs))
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

func TestOnlyALiveInstanceWithAnUnknownRecordHoldsTheOthers(t *testing.T) {
	const later = `{"version":2,"state":{}}`
	r := read("a:1", later, "typo", "x", "admin/b:1", later, "admin/b:1/alive", "")
	require.Len(t, r.Entries, 2)
	require.Nil(t, r.Unreadable)

	r = read("a:1", later, "a:1/alive", "")
	require.ErrorContains(t, r.Unreadable.Unreadable, "has the version 2")
}

func FuzzAnyRecordGivesARoster(f *testing.F) {
	f.Add(fixture(f, "held"), true)
	f.Add(fixture(f, "trying"), false)
	f.Fuzz(func(t *testing.T, value string, alive bool) {
		r := read("a:1", value, map[bool]string{true: "a:1", false: "b:1"}[alive]+AliveSuffix, "")
		e := r.Find("a:1")
		require.Equal(t, alive, e.Alive)
		if halt := r.Halt(e.Wants); halt != nil {
			require.NotContains(t, halt.Error(), "\x1b")
		}
		if year := e.Since.UTC().Year(); e.Unreadable == nil && year >= 0 && year <= 9999 {
			again, err := Decode([]byte(e.Encode()))
			require.NoError(t, err)
			require.Equal(t, e.Encode(), again.Encode())
		}
	})
}
