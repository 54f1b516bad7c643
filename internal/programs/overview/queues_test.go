package overview

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/taskstate"
)

var queueNow = time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)

func taskOfAge(age time.Duration) string { return keylayout.TaskID(queueNow.Add(-age)) }

// putQueueKeys leaves out the values that a member does not read.
func putQueueKeys(v *View, keys ...Key) {
	for _, k := range keys {
		if !NeedsValue(k.Name, k.Lease) {
			k.Value = ""
		}
		v.Put(k)
	}
}

func TestAQueueCountsItsTasksInAnyOrderOfTheKeys(t *testing.T) {
	taken, failing := taskOfAge(3*time.Hour), taskOfAge(2*time.Hour)
	waiting, aside := taskOfAge(time.Minute), taskOfAge(4*time.Hour)
	claim := taskstate.Record{Worker: "web-1", Time: queueNow}
	failure := taskstate.Record{Worker: "web-2", Time: queueNow, Attempt: 1, Cause: "exit status 3"}
	keys := []Key{
		{"mails/" + taken, "secret", 0, 2, 2},
		{"mails.taken/" + taken, claim.Encode(), 7, 9, 9},
		{"mails.taken/attempts/" + taken, "2", 0, 3, 9},
		{"mails/" + failing, "secret", 0, 4, 6},
		{"mails.taken/" + failing, "paused", 8, 5, 6},
		{"mails.taken/attempts/" + failing, "1", 0, 5, 5},
		{"mails.taken/failures/" + failing, failure.Encode(), 0, 6, 6},
		{"mails/" + waiting, "secret", 0, 7, 7},
		{"mails.failed/" + aside, "secret", 0, 8, 8},
		{"mails.taken/set-aside/" + aside, failure.Encode(), 0, 8, 8},
		{"mails/limit", "a setting", 0, 1, 1},
		{"gone.taken/attempts/" + taken, "1", 0, 1, 1},
	}
	for range 2 {
		slices.Reverse(keys)
		v := New()
		putQueueKeys(v, keys...)
		require.Equal(t, []Queue{{Name: "mails", Waiting: 1, Taken: 1, Backoff: 1, Failed: 1,
			Oldest: queueNow.Add(-2 * time.Hour), Old: 1}}, v.At(queueNow).Queues)

		var got []taskstate.Task
		for _, task := range v.Tasks("mails", 1) {
			got = append(got, task.Task)
		}
		require.Equal(t, []taskstate.Task{
			{State: taskstate.Taken, Attempts: 2, Claim: claim,
				LastFailure: taskstate.Record{Attempt: 1, Cause: taskstate.WorkerLost}},
			{State: taskstate.Paused, Attempts: 1, LastFailure: failure},
			{State: taskstate.Waiting},
			{State: taskstate.Aside, LastFailure: failure},
		}, got)

		for _, k := range keys {
			v.Delete(k.Name)
		}
		require.Empty(t, v.queues)
	}
}

func TestOldTasksAreAProblemUnlessTheQueueIsPaused(t *testing.T) {
	v := New()
	kinds := func(now time.Time) (kinds []ProblemKind) {
		for _, p := range v.At(now).Problems {
			kinds = append(kinds, p.Kind)
		}
		return kinds
	}
	putQueueKeys(v, Key{Name: "mails/" + taskOfAge(OldTaskAge)})
	require.Empty(t, v.At(queueNow).Queues, "it is a setting so far")
	putQueueKeys(v, Key{Name: keylayout.MarkKey("mails")})
	require.Empty(t, kinds(queueNow.Add(-time.Second)))
	require.Equal(t, []ProblemKind{TasksOld}, kinds(queueNow))

	putQueueKeys(v, Key{Name: keylayout.PauseKey("mails"),
		Value: taskstate.Record{Time: queueNow}.Encode()})
	require.Empty(t, kinds(queueNow))
	require.Equal(t, queueNow, v.At(queueNow).Queues[0].PausedSince)

	putQueueKeys(v, Key{Name: "mails.failed/" + taskOfAge(0)})
	require.Equal(t, []ProblemKind{TasksSetAside}, kinds(queueNow))
}

func viewWithTasks(tasks int) *View {
	v := New()
	v.Put(Key{Name: keylayout.MarkKey("mails")})
	for i := range tasks {
		v.Put(Key{Name: "mails/" + taskOfAge(time.Duration(i))})
	}
	return v
}

func TestTheTasksOfAViewHaveABound(t *testing.T) {
	tasks := viewWithTasks(500).Tasks("mails", 100)
	require.Len(t, tasks, 100)
	require.Equal(t, taskOfAge(499), tasks[0].ID)
}

func BenchmarkQueue(b *testing.B) {
	for _, tasks := range []int{10_000, 100_000} {
		v := viewWithTasks(tasks)
		for name, step := range map[string]func(){
			"put":    func() { viewWithTasks(tasks) },
			"report": func() { v.At(queueNow) },
			"tasks":  func() { v.Tasks("mails", 100) },
		} {
			b.Run(fmt.Sprint(name, "/", tasks), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					step()
				}
			})
		}
	}
}
