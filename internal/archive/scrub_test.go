package archive

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
)

func TestTheLeaderFindsDamageAndWritesABase(t *testing.T) {
	for _, object := range []string{"part", "first log", "last log"} {
		t.Run(object, func(t *testing.T) {
			virtual(t, func(t *testing.T, w *world) {
				w.Keys = keysOf(t, newKey(t))
				m := w.leader()
				m.work(60) // the first pass finds nothing
				b := w.timelines()[0].Bases[0]
				name := map[string]string{"part": partName(b.Name, 0),
					"first log": logName(m.timeline(), b.Log),
					"last log":  logName(m.timeline(), 59)}[object]
				w.flip(name)
				require.Contains(t, w.refusal(At{}), "damaged")

				pass(7 * time.Minute)
				w.requireState(m, w.mustRead(At{}))
				require.Contains(t, w.logged.String(), name+": the object is damaged")
				pass(time.Hour)
				require.Zero(t, m.Status().Err)
				require.EqualValues(t, 1, m.Failures())
				require.Len(t, w.timelines()[0].Bases, 2)
			})
		})
	}
}

func TestDamageIsADelayUntilItIsHealed(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(3)
		w.flip(logName(m.timeline(), 2))
		w.store.SetFault(objectstest.Fail(errDown).If(func(c objectstest.Call) bool {
			return c.Method == objectstest.Create && strings.Contains(c.Name, "part-")
		}))
		pass(30 * time.Minute) // the surveys find the old base complete
		require.Error(t, m.Status().Err)
		require.Greater(t, m.Status().Delay, 29*time.Minute)

		w.store.SetFault(nil)
		pass(2 * longestPause)
		require.NoError(t, m.Status().Err)
		w.requireState(m, w.mustRead(At{}))
	})
}

func TestAFailedReadIsNoDamage(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(3)
		reads := 0
		w.store.SetFault(func(_ context.Context, c objectstest.Call) error {
			if c.Method == objectstest.Get && strings.Contains(c.Name, "part-") {
				reads++
				return errDown
			}
			return c.Run()
		})
		pass(time.Hour)
		require.InDelta(t, 120, reads, 2, "one attempt in 30 s")
		require.Zero(t, m.Failures())
		require.Len(t, w.timelines()[0].Bases, 1)
	})
}

func TestDamageThatLooksLikeAnotherKey(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.Keys = keysOf(t, newKey(t))
		m := w.leader()
		m.work(4)
		name := logName(m.timeline(), 2)
		w.store.Objects[name] = bytes.Replace(w.store.Objects[name], []byte("x255"),
			[]byte("XXXX"), 1)
		require.Contains(t, w.refusal(At{}), "the object is damaged, or")
		require.NotContains(t, w.refusal(At{}), ErrKey.Error())
		pass(time.Minute)
		w.requireState(m, w.mustRead(At{}))
	})
}
