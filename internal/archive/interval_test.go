package archive

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
)

// clocked is a leader with an archive and a local history.
func (w *world) clocked() *recorder {
	r := w.recorder(namedLog(), w.TempDir())
	r.put("first")
	r.start(true)
	return r
}

// meanings returns what the archive and the local history make of a time.
func (r *recorder) meanings(at time.Time) []string {
	local, localErr := r.local.IntervalAt(r.View(), at)
	var archived Interval
	reader, err := r.w.read(At{Time: at})
	if err == nil {
		archived = reader.Interval()
		require.Equal(r.w, archived.Earliest, reader.Moment().Revision)
	}
	text := func(in Interval, err error) string {
		if err != nil {
			return "refused: " + err.Error()
		}
		return fmt.Sprintf("%d-%d %s", in.Earliest, in.Latest, in.Doubt)
	}
	return []string{text(archived, err), text(local, localErr)}
}

func (r *recorder) requireMeaning(at time.Time, pattern string) {
	r.w.Helper()
	for i, got := range r.meanings(at) {
		require.Regexp(r.w, pattern, got, []string{"archive", "local history"}[i])
	}
}

// quietTime returns a time with no write near it.
func quietTime() time.Time {
	pass(1500 * time.Millisecond)
	defer pass(3500 * time.Millisecond)
	return time.Now()
}

func (w *world) verifyWarnings() (all string) {
	o := Options{Warn: func(err error) { all += err.Error() }}
	require.NoError(w, w.Verify(w.Context(), w.timelines()[0], false, o, func(Span) {}))
	return all
}

func TestATimeBetweenTwoNotesIsAnInterval(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.clocked()
		quiet := quietTime()
		pass(200 * time.Millisecond)
		r.put("good")
		pass(200 * time.Millisecond)
		between := time.Now()
		r.work(2)
		r.requireMeaning(quiet, "^2-2 $")
		r.requireMeaning(between, "^2-4 $")
		require.Empty(t, w.verifyWarnings())
	})
}

func TestAShortStepOfTheClockHidesNoLaterTime(t *testing.T) {
	for _, step := range []time.Duration{8 * time.Hour, 365 * day, -365 * day} {
		for _, writes := range []int{0, 2} {
			t.Run(fmt.Sprint(step, writes), func(t *testing.T) {
				virtual(t, func(t *testing.T, w *world) {
					r := w.clocked()
					before := quietTime()
					r.setClock(step)
					r.work(writes)
					during := quietTime()
					r.setClock(0)
					if step < 0 { // until then, the old clock may have been the right one
						pass(idleEvery)
					}
					r.work(2)
					after := quietTime()
					r.work(1)
					r.requireMeaning(before, "^2-2 ")
					r.requireMeaning(after, fmt.Sprintf("^%d-%[1]d ", 4+writes))
					if writes > 0 {
						r.requireMeaning(during,
							"^refused: clocks .* rev:2, and by another at rev:[45]")
					}
					require.Contains(t, w.verifyWarnings(), "times go back from")
				})
			})
		}
	}
}

func TestAClockThatIsSetBackIsNamed(t *testing.T) {
	virtual(t, func(_ *testing.T, w *world) {
		r := w.clocked()
		pass(30 * time.Second)
		at := quietTime()
		r.setClock(-20 * time.Second)
		pass(2 * time.Second)
		r.work(1)
		r.requireMeaning(at, "^refused: clocks .* is at rev:2, and by another at rev:3")
	})
}

func TestATimeWithinALongRunOfAWrongClock(t *testing.T) {
	for _, step := range []time.Duration{8 * time.Hour, -8 * time.Hour} {
		virtual(t, func(_ *testing.T, w *world) {
			r := w.clocked()
			r.work(1)
			r.setClock(step)
			pass(5 * time.Minute)
			r.work(1)
			at := quietTime()
			r.work(1)
			pass(5 * time.Minute)
			r.setClock(0)
			pass(5 * time.Second)
			r.requireMeaning(at, "^refused: clocks .* at rev:3, and by another at rev:5")
		})
	}
}

func TestAMemberThatLagsWidensTheInterval(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := w.recorder(namedLog(), t.TempDir())
		r.behind.Store(true)
		at := time.Now().Add(100 * time.Millisecond)
		r.work(3)
		in, err := r.local.IntervalAt(r.View(), at)
		require.NoError(t, err)
		require.Equal(t, Interval{Earliest: 1, Latest: 4}, in)
	})
}

// slowReader is a member whose linearizable reads take as long as a function.
type slowReader struct {
	*recorder
	duringRead func()
}

func (s slowReader) CatchUp(context.Context) error {
	s.duringRead()
	return nil
}

// A read proves only the writes from before its start. A write that arrives after its end may be
// from any time in between.
func TestAWrongClockAtTheStartOfASlowReadDoesNotNarrowTheInterval(t *testing.T) {
	for _, offset := range []time.Duration{0, 3 * time.Second, 8 * time.Hour, -8 * time.Hour} {
		virtual(t, func(t *testing.T, w *world) {
			r := &recorder{member: w.newMember(namedLog(), 2)}
			local := &Local{LocalConfig: LocalConfig{Clock: r.clock}, member: r}
			local.times.clock, local.times.limit = r.clock, 10
			local.Note(t.Context())
			at := time.Now().Add(2 * time.Second)

			r.setClock(offset)
			local.member = slowReader{r, func() {
				pass(3 * time.Second)
				r.setClock(0)
				r.put("proven")
			}}
			local.Note(t.Context())
			r.put("late")

			in, err := local.IntervalAt(r.View(), at)
			require.NoError(t, err)
			require.Equal(t, Interval{Earliest: 1, Latest: 3}, in, "an offset of %v", offset)
		})
	}
}

func TestAClockThatJumpsAheadDuringAReadDoesNotMoveItsStart(t *testing.T) {
	virtual(t, func(t *testing.T, _ *world) {
		var offset time.Duration
		clock, want := WallClock(func() time.Time { return time.Now().Add(offset) }), time.Now()
		began, err := clock.startOf(func() error {
			pass(3 * time.Second)
			offset = 8 * time.Hour
			return nil
		})
		require.NoError(t, err)
		require.Equal(t, want.UnixMilli(), began.UnixMilli())
	})
}

func TestANewLeaderWithAnotherClock(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(20)
		at := At{Time: time.Now().Add(500 * time.Millisecond)}
		handOver := func(offset time.Duration) {
			next := w.newMember(m.log, 2)
			next.setClock(offset)
			next.start(false)
			pass(2 * time.Second)
			m.Stop()
			m = next
			m.leads.Store(true)
			m.commit(nil)
			pass(2 * time.Second)
			m.work(1)
			pass(time.Second)
		}
		handOver(-10 * time.Second)
		require.Regexp(t, "times go back .* Use --at with rev:22, rev:23,", w.refusal(at))
		require.Contains(t, w.verifyWarnings(), "times go back")

		pass(silence)
		handOver(8 * time.Hour)
		require.Contains(t, w.mustRead(At{Time: now()}).Interval().Doubt, "in the future")
		handOver(0)
		w.requireState(m, w.mustRead(At{Time: quietTime()}))
	})
}

func TestATimelineThatBeganInTheFuture(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.newMember(namedLog(), 2)
		m.put("first")
		m.setClock(8 * time.Hour)
		m.start(true).work(3)
		m.setClock(0)
		m.work(5)
		require.EqualValues(t, 8, w.mustRead(second(6)).Moment().Revision)
		require.Contains(t, w.refusal(second(1)), "does not have")
	})
}

func TestASearchReadsFewObjectsAndFindsAFarOverlap(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(700)
		m.setClock(-5 * time.Minute)
		m.work(400)
		m.Stop()
		counted := &callRecorder{calls: map[storeCall]bool{}}
		w.Store = objectstest.Wrap(w.store, counted.fault)
		require.Contains(t, w.refusal(second(500)), "at rev:502, and by another at rev:802")
		require.Less(t, len(counted.calls), 550)
	})
}

// Whatever the other clocks show, a reading by a right clock is in the interval.
func TestTheIntervalHasTheRevisionOfARightClock(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var all []Moment
		var offset time.Duration
		want := 1 + r.IntN(98)
		for n := range 100 {
			if r.IntN(20) == 0 {
				offset = time.Duration(r.NormFloat64() * float64(time.Second<<r.IntN(20)))
			}
			if n == want || n == want+1 {
				offset = 0
			}
			all = append(all, Moment{Time: second(n).Time.Add(offset), Revision: int64(n)})
		}
		p, ok := placeTime(slices.Values(all), second(want).Time.Add(time.Second/2), archiveCadence)
		require.True(t, ok)
		require.True(t, p.Earliest <= int64(want) && int64(want) < p.Latest, "%d: %+v", want, p)
	}
}

func TestALaterStepBackGivesNoTimeBeforeTheFirstMoment(t *testing.T) {
	at := time.Unix(1e9, 0)
	moments := func(yield func(Moment) bool) {
		for i, after := range []time.Duration{time.Second, -8 * time.Hour, time.Minute} {
			yield(Moment{Time: at.Add(after), Revision: int64(10 + 10*min(i, 1)), Late: true})
		}
	}
	p, found := placeTime(moments, at, localCadence)
	require.True(t, found)
	require.True(t, p.contested)
	require.Contains(t, p.Doubt, "is at rev:10, and by another at rev:20")
}
