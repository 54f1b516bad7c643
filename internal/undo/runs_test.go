package undo

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// finderOf plays requests from revision 10 on: "-a" deletes a key, "=a" puts it, "@ann" changes the
// user, and "." is a minute. The keys a to d exist. Those that end with 7 have the lease 7.
func finderOf(script string) *RunFinder {
	users, keys := map[int64]string{}, map[string]*client.KeyValue{}
	f := &RunFinder{SeesPuts: true,
		Author: func(r int64, _ string, _ bool) string { return users[r] }}
	for _, key := range []string{"a", "b", "c", "d"} {
		keys[key] = &client.KeyValue{Key: []byte(key), CreateRevision: 2, ModRevision: 2,
			Version: 1}
	}
	revision, now, user := int64(10), time.Unix(1e9, 0), ""
	for word := range strings.FieldsSeq(script) {
		key := word[1:]
		old := keys[key]
		kv := &client.KeyValue{Key: []byte(key), Value: fmt.Append(nil, revision),
			ModRevision: revision}
		switch word[0] {
		case '.':
			now = now.Add(time.Minute)
			continue
		case '@':
			user = key
			continue
		case '-':
			delete(keys, key)
		case '=':
			keys[key], kv.Version, kv.CreateRevision = kv, old.GetVersion()+1, revision
			if old != nil {
				kv.CreateRevision = old.CreateRevision
			}
			if strings.HasSuffix(key, "7") {
				kv.Lease = 7
			}
		}
		f.Add(Change{Revision: revision, Time: now, Kv: kv, Previous: old, Deleted: word[0] == '-'})
		users[revision] = user
		revision++
	}
	return f
}

func TestRuns(t *testing.T) {
	for _, c := range []struct {
		script string
		kind   RunKind
		want   string
	}{
		{"-a -b -c", Deletion, "10-12"},
		{"-a -b . -c", Deletion, "12; 10-11"},
		{"-a =lock/7 -b -lock/7", Deletion, "10-12"},
		{"=ttl7 -a -ttl7 -b", Deletion, "11,13"},
		{"=ttl7 -ttl7", Deletion, ""},
		{"-a =c -b", Deletion, "10,12"},
		{"-a =b -b", Deletion, "10,12"},
		{"-a -b =job -job -c =job -job -d", Deletion, "10-11,14,17; 16; 13"},
		{"@ann -a @bob -b @ann -c", Deletion, "10,12 ann; 11 bob"},
		{"=a =b =a =b", Overwrite, "12-13; 10-11"},
		{"=a =a =b =c", Overwrite, "11-13; 10"},
		{"=x =y =a", Creation, "10-11"},
		{"=x =y -x -y =x =y", Creation, "14-15; 10-11"},
		{"-a =x =a", Creation, "11-12"},
	} {
		var got []string
		for _, run := range finderOf(c.script).Runs(c.kind, 10) {
			got = append(got, strings.TrimSpace(run.Revisions.String()+" "+run.User))
		}
		require.Equal(t, c.want, strings.Join(got, "; "), c.script)
	}
}

func TestRunsWithoutTimesEndAtAGap(t *testing.T) {
	f := RunFinder{JoinUntimed: true}
	for _, revision := range []int64{10, 11 + runGap, 20 + runGap} {
		f.Add(Change{Revision: revision, Kv: &client.KeyValue{}, Deleted: true})
	}
	require.EqualValues(t, 2, f.Runs(Deletion, 1)[0].Keys)
}

func TestAFinderSaysWhatItHasForgotten(t *testing.T) {
	f := RunFinder{JoinUntimed: true}
	for i := range int64(20) {
		key := fmt.Sprint(i, strings.Repeat("k", maxRequestBytes/10))
		f.Add(Change{Revision: 2 + i, Kv: &client.KeyValue{Key: []byte(key)}, Deleted: true})
	}
	run := f.Runs(Deletion, 1)[0]
	require.True(t, run.Partial)
	require.EqualValues(t, 9, run.Keys)
}

func TestALongRunOfOneUserCostsFewQuestions(t *testing.T) {
	questions := 0
	f := RunFinder{JoinUntimed: true, Author: func(int64, string, bool) string {
		questions++
		return "ann"
	}}
	for i := range int64(10_000) {
		f.Add(Change{Revision: 2 + i, Kv: &client.KeyValue{}, Deleted: true})
	}
	run := f.Runs(Deletion, 1)[0]
	require.Equal(t, "2-10001 ann", run.Revisions.String()+" "+run.User)
	require.LessOrEqual(t, questions, authorSamples+2)
}

func TestARunSaysThatUnknownUsersMayHaveCutIt(t *testing.T) {
	for script, want := range map[string]bool{"@ann -a @ -b @ann -c": true, "@ann -a @ -b": true,
		"@ann -a @bob -b": false, "-a -b": false, "-a . @ann -b": false} {
		require.Equal(t, want, finderOf(script).Runs(Deletion, 1)[0].Cut, script)
	}
}

func TestARunSpansNoRevisionsThatTheFinderHasNotSeen(t *testing.T) {
	f := RunFinder{JoinUntimed: true}
	for _, revision := range []int64{10, 12} {
		f.Add(Change{Revision: revision, Kv: &client.KeyValue{}, Deleted: true})
	}
	require.Equal(t, "10,12", f.Runs(Deletion, 1)[0].Revisions.String())
}

func TestADeletionIsNoExpiryIfOnlyItsFirstKeyHasALease(t *testing.T) {
	f := RunFinder{JoinUntimed: true}
	for _, lease := range []int64{7, 0} {
		f.Add(Change{Revision: 10, Kv: &client.KeyValue{}, Deleted: true,
			Previous: &client.KeyValue{Lease: lease}})
	}
	require.Len(t, f.Runs(Deletion, 1), 1)
}

func TestUnknownTimesJoinNoRuns(t *testing.T) {
	var f RunFinder
	for i, at := range []time.Time{{}, {}, time.Unix(1e9, 0)} {
		f.Add(Change{Revision: int64(2 + i), Time: at, Kv: &client.KeyValue{}, Deleted: true})
	}
	require.Len(t, f.Runs(Deletion, 9), 3)
	f.JoinUntimed = true
	require.Len(t, f.Runs(Deletion, 9), 2, "not even a guess reaches across a restart")
}

func TestRepeatedWritesMakeRoom(t *testing.T) {
	f := finderOf("=a . " + strings.Repeat("=b =c =b . ", 20))
	f.Fold = true
	runs := f.Runs(Overwrite, 10)
	require.Equal(t, "a", runs[len(runs)-1].Key)
	var requests int64
	for _, run := range runs {
		requests += run.Requests + run.Repeats
	}
	require.EqualValues(t, 61, requests)
}

func TestARunNamesItsQuietestKeyFirst(t *testing.T) {
	run := finderOf("=a =a =a =b").Runs(Overwrite, 1)[0]
	require.Equal(t, "b a", run.Subjects[0].Key+" "+run.Subjects[1].Key)
	require.Equal(t, "mail/", finderOf("=mail/1 =mail/2").Runs(Creation, 1)[0].Prefix)
}

func TestTheLeaseOfTheManagerPartsMistakesWithoutTimes(t *testing.T) {
	f := NewMistakeFinder(kube.DefaultRoot, "")
	const object = `{"apiVersion":"v1","kind":"K","metadata":{},"spec":{"renewTime":"%s"}}`
	for i, second := range []string{"00", "30", "32"} {
		value := fmt.Appendf(nil, object, "2027-01-01T00:00:"+second+".000000Z")
		lease := &client.KeyValue{Key: []byte(kube.DefaultRoot.Of(kube.ManagerLease)), Value: value}
		kv := &client.KeyValue{Key: []byte("/registry/roles/a/" + second), Value: value}
		f.Add(Change{Revision: int64(2 + 2*i), Kv: kv, Previous: kv, Deleted: true})
		f.Add(Change{Revision: int64(3 + 2*i), Kv: lease})
	}
	all := f.Mistakes()
	require.Equal(t, "[roles/00 roles/30] [roles/32]", fmt.Sprint(all[0].Objects, all[1].Objects))
}
