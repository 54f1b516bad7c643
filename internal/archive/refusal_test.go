package archive

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
)

var errDenied = objects.Refused(errors.New("access denied"))

// denyReads refuses some requests for objects, and lists all of them.
func denyReads(denies func(name string, exists bool) bool) objectstest.Fault {
	return func(_ context.Context, c objectstest.Call) error {
		err := c.Run()
		if c.Method == objectstest.Get && denies(c.Name, err == nil) {
			return errDenied
		}
		return err
	}
}

// withPolicy gives later members and standbys a policy. The world itself can read all objects.
func (w *world) withPolicy(denies func(name string, exists bool) bool) *objectstest.Faulty {
	s := objectstest.Wrap(w.store, denyReads(denies))
	w.Store = s
	return s
}

func (w *world) basesWritten() int { return strings.Count(w.logged.String(), "wrote a base") }

func TestALeaderThatMayNotReadWritesNoMoreBases(t *testing.T) {
	for _, denied := range []string{"", "/base/", "/log/"} {
		virtual(t, func(t *testing.T, w *world) {
			w.every, w.keep = 10*time.Second, 10*time.Minute
			policy := w.withPolicy(func(name string, _ bool) bool {
				return strings.Contains(name, denied)
			})
			m := w.leader()
			w.Store = w.store
			for range 6 {
				m.work(55)
				require.Zero(t, m.Status(), "each write is in the archive")
				require.ErrorIs(t, m.Details().ReadErr, errDenied)
			}
			require.Equal(t, 6, w.basesWritten(), "one for each --archive-keep")
			require.LessOrEqual(t, len(w.timelines()[0].Bases), 3)
			require.NotZero(t, m.Failures())
			require.NotContains(t, w.logged.String(), "hole")
			w.mustRead(At{Time: now().Add(-w.keep)})

			w.failCalls("/log/")
			m.work(1)
			w.store.SetFault(nil)
			m.work(1)
			require.Len(t, w.timelines(), 1)
			w.requireState(m, w.mustRead(At{}))

			policy.SetFault(nil)
			pass(longestPause + w.every)
			require.NoError(t, m.Details().ReadErr)
		})
	}
}

func TestALeaderThatMayNotReadStillFindsAHole(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.withPolicy(func(string, bool) bool { return true })
		m := w.leader()
		w.Store = w.store
		m.work(5)
		w.store.Lose(logName(m.timeline(), 2))
		m.work(60)
		require.Equal(t, 2, w.basesWritten())
		w.requireState(m, w.mustRead(At{}))
	})
}

func TestTheLastReadableBaseStays(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.every, w.keep = 30*time.Second, 10*time.Minute
		policy := w.withPolicy(func(string, bool) bool { return false })
		m := w.leader()
		m.work(1)
		readable := w.timelines()[0].Bases[0].Name
		policy.SetFault(denyReads(func(name string, _ bool) bool {
			return strings.Contains(name, "/base/") && !strings.HasPrefix(name, readable)
		}))
		m.work(160)
		old := policy.SetFault(denyReads(func(string, bool) bool { return true }))
		m.work(20) // a short refusal of all objects proves nothing
		policy.SetFault(old)
		w.requireState(m, w.mustRead(At{}))

		policy.SetFault(nil)
		m.work(20)
		require.LessOrEqual(t, len(w.timelines()[0].Bases), 3)
	})
}

func TestANewLeaderThatMayNotReadIsLate(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		m.work(1)
		m.Stop()
		w.withPolicy(func(string, bool) bool { return true })
		m.start(true).work(100)
		require.ErrorIs(t, m.ReadPromotionAtStart(t.Context()), errDenied)
		require.ErrorIs(t, m.Status().Err, errDenied)
		require.GreaterOrEqual(t, m.Status().Delay, 100*time.Second)
		require.Equal(t, 1, w.basesWritten())
	})
}

// Ceph does that if the permission to list depends on the prefix.
func TestAStoreThatRefusesRequestsForMissingObjects(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		policy := w.withPolicy(func(_ string, exists bool) bool { return !exists })
		m := w.leader()
		m.work(1)
		unfinished := m.timeline() + "/base/" + stamp(now()) + "-1"
		require.NoError(t, w.Store.Create(t.Context(), partName(unfinished, 0), []byte("x")))
		require.Equal(t, []string{unfinished}, w.timelines()[0].unfinished)
		require.Empty(t, w.timelines()[0].Faults)

		standby := w.follow()
		for range 40 {
			m.work(1)
			pass(time.Second)
			require.NoError(t, standby.problem())
		}
		ceph := policy.SetFault(denyReads(func(string, bool) bool { return true }))
		m.work(35)
		require.ErrorIs(t, standby.problem(), errDenied, "a listing has the object")
		policy.SetFault(ceph)
		standby.requirePromoted(m)
	})
}

// The key of the store with which these objects were encrypted is gone, and later ones get another.
func TestObjectsThatStayRefusedGetANewBase(t *testing.T) {
	for _, lost := range []string{"the base", "some log"} {
		t.Run(lost, func(t *testing.T) {
			virtual(t, func(t *testing.T, w *world) {
				w.every = 30 * time.Second
				policy := w.withPolicy(func(string, bool) bool { return false })
				m := w.leader()
				m.work(20)
				first, last := w.timelines()[0].Bases[0].Name, ""
				if lost == "some log" {
					first = logName(m.timeline(), m.head.Load().Number+1)
					policy.SetFault(denyReads(func(name string, _ bool) bool {
						return strings.Contains(name, "/log/") && name >= first
					}))
					m.work(20)
					last = logName(m.timeline(), m.head.Load().Number)
				}
				policy.SetFault(denyReads(func(name string, _ bool) bool {
					return strings.HasPrefix(name, first) || first <= name && name <= last
				}))
				m.work(40)
				require.Equal(t, 2, w.basesWritten())
				require.NoError(t, m.Details().ReadErr)
				w.requireState(m, w.mustRead(At{}))
			})
		})
	}
}

func TestARefusedTimelineReplacesNoEarlierOne(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		w.keep = time.Minute
		policy := w.withPolicy(func(string, bool) bool { return false })
		m := w.leader()
		m.work(1)
		old := m.timeline()
		policy.SetFault(denyReads(func(name string, _ bool) bool {
			return strings.Contains(name, "/base/") && !strings.HasPrefix(name, old)
		}))
		m.leaveGap()
		pass(10 * time.Minute)
		require.Len(t, w.timelines(), 2)
		policy.SetFault(nil)
		pass(10 * time.Minute)
		require.Len(t, w.timelines(), 1)
	})
}

func TestARefusalWithoutAListingIsNoLoss(t *testing.T) {
	w := newWorld(t)
	w.store.SetFault(objectstest.Fail(errDenied))
	_, err := w.get(t.Context(), logName("20000101T000000Z-c1", 1))
	require.ErrorIs(t, err, errDenied)
	require.NotErrorIs(t, err, objects.ErrNotFound)
}
