package taskstate

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

var (
	someTime    = time.Date(2027, 1, 5, 10, 0, 0, 0, time.UTC)
	someClaim   = Record{Worker: "web-1", Time: someTime}
	someFailure = Record{"web-1", someTime.Add(7 * time.Second), 2, "exit status 3"}
)

// Each later release must read these files.
func TestTheRecordsOfVersion1(t *testing.T) {
	for name, r := range map[string]Record{"claim": someClaim, "failure": someFailure,
		"pause": {Time: someTime}} {
		stored, err := os.ReadFile("testdata/" + name + "-1.json")
		require.NoError(t, err)
		require.Equal(t, r, Decode(stored))
		require.Equal(t, string(stored), r.Encode())
	}
	require.Zero(t, Decode([]byte(`{"version":2,"worker":"web-1"}`)))
}

func FuzzDecode(f *testing.F) {
	f.Add(someFailure.Encode())
	f.Add(`{"version":1,"cause":"x` + strings.Repeat("é", maxText) + `"}`)
	f.Fuzz(func(t *testing.T, value string) {
		r := Decode([]byte(value))
		require.LessOrEqual(t, max(len(r.Cause), len(r.Worker)), maxText)
		if again := Decode([]byte(r.Encode())); again != (Record{}) {
			require.Equal(t, r.Cause, again.Cause)
		}
	})
}

func TestWhatTheKeysSayAboutATask(t *testing.T) {
	at := func(rev int64, value string) *mvccpb.KeyValue {
		return &mvccpb.KeyValue{ModRevision: rev, Value: []byte(value)}
	}
	fresh := &mvccpb.KeyValue{CreateRevision: 10, ModRevision: 10, Version: 1}
	released := &mvccpb.KeyValue{CreateRevision: 10, ModRevision: 20, Version: 2}
	claim, failure := at(30, someClaim.Encode()), at(20, someFailure.Encode())
	for why, c := range map[string]struct {
		keys Keys
		want Task
	}{
		"a new task": {Keys{Task: fresh}, Task{State: Waiting}},
		"the first attempt": {Keys{fresh, claim, at(30, "1"), nil},
			Task{Taken, 1, someClaim, Record{}}},
		"an empty claim": {Keys{fresh, at(30, ""), at(30, "1"), nil},
			Task{State: Taken, Attempts: 1}},
		"a failure": {Keys{released, at(20, "paused"), at(19, "2"), failure},
			Task{Paused, 2, Record{}, someFailure}},
		"the attempt after it": {Keys{released, claim, at(30, "3"), failure},
			Task{Taken, 3, someClaim, someFailure}},
		"a death": {Keys{fresh, nil, at(11, "1"), nil},
			Task{Waiting, 1, Record{}, Record{Attempt: 1, Cause: WorkerLost}}},
		"a death after a failure": {Keys{released, nil, at(30, "3"), failure},
			Task{Waiting, 3, Record{}, Record{Attempt: 3, Cause: WorkerLost}}},
		"a failure at 0.10.0": {Keys{released, nil, at(19, "1"), nil},
			Task{Waiting, 1, Record{}, Record{Attempt: 1, Cause: UnknownCause}}},
		"one after a record": {Keys{released, nil, at(19, "3"), at(15, someFailure.Encode())},
			Task{Waiting, 3, Record{}, Record{Attempt: 3, Cause: UnknownCause}}},
		"a record of a later release": {Keys{released, nil, at(19, "1"), at(20, `{"version":2}`)},
			Task{Waiting, 1, Record{}, Record{Attempt: 1, Cause: UnknownCause}}},
		"keys of an earlier task": {Keys{fresh, nil, at(5, "2"), at(6, someFailure.Encode())},
			Task{State: Waiting}},
	} {
		require.Equal(t, c.want, Of(c.keys), why)
	}
	require.Equal(t, someFailure, OfAside(fresh, at(10, someFailure.Encode())).LastFailure)
	require.Equal(t, UnknownCause, OfAside(fresh, at(9, someFailure.Encode())).LastFailure.Cause)
}
