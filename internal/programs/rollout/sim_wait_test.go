package rollout_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These nights ask whether "services --wait" ends, and with the right result.

func TestWaitOutlastsTheCureOfAllInstances(t *testing.T) {
	for _, exitsIfBroken := range []bool{false, true} {
		w := serving(0, 6, func(w *world) { w.exitsIfBroken = exitsIfBroken })
		for _, n := range w.nodes {
			n.startTime = 5 * time.Second
		}
		w.revoked[w.nodes[0].value] = true
		w.run(time.Minute)
		w.put(shared, good)
		require.NoError(t, w.waits(0), exitsIfBroken)
		w.check(t)
	}
}

func TestWaitFailsForAProgramThatCrashesAfterItsFirstCheck(t *testing.T) {
	w := serving(0, 2)
	n := w.nodes[0]
	w.always = func() error {
		if !n.checkAt.IsZero() && w.now.Sub(n.startedAt) > 2*time.Second {
			n.exitProgram()
		}
		return nil
	}
	w.run(time.Second)
	require.ErrorContains(t, w.waits(2), "exit status 7")
	w.check(t)
}

func TestWaitFailsForAHaltWhoseCorrectionNobodyFollows(t *testing.T) {
	w := serving(0, 3)
	canary := w.nodes[2]
	w.put(canary.prefixes[1], exits)
	w.run(settleTime)
	canary.stop(time.Hour)
	w.run(settleTime)
	w.put(canary.prefixes[1], good)
	require.ErrorContains(t, w.waits(0), "has halted")
	w.retry()
	require.NoError(t, w.waits(0))
	w.check(t)
}

func TestWaitFailsForAnInstanceThatDoesNotComeBack(t *testing.T) {
	for cause, end := range map[string]func(*node, time.Duration){
		"it was killed": (*node).crash, "only 1 of 2 instances": (*node).stop,
	} {
		w := serving(0, 2)
		end(w.nodes[0], time.Hour)
		w.run(settleTime)
		began := w.now
		require.ErrorContains(t, w.waits(2), cause)
		require.Greater(t, w.now.Sub(began), 5*time.Minute, "another one may be about to start")
		w.check(t)
	}
}

func TestWaitFailsIfAllInstancesAreDrainedAndSick(t *testing.T) {
	w := serving(0, 1)
	n := w.nodes[0]
	w.revision++
	w.putKey(n.listKey()+"/drained", "", time.Hour)
	n.drained, n.sick = true, true
	w.run(settleTime)
	w.put(shared, good)
	require.ErrorContains(t, w.waits(0), "no instance is healthy")
	w.check(t)
}

// Such a user has lost the permission for the settings, or a quota refuses the key of the listing.
func TestWaitFailsForAnInstanceThatTheClusterRefuses(t *testing.T) {
	for cause, refuse := range map[string]func(*world, *node){
		"has not seen the newest settings": func(w *world, n *node) {
			w.put(shared, good)
			n.seenChanges = w.changes
		},
		"is healthy, but not listed": func(w *world, n *node) {
			n.announced = false
			w.remove(n.listKey())
		},
	} {
		w := serving(0, 1)
		refuse(w, w.nodes[0])
		require.ErrorContains(t, w.waits(1), cause)
		w.check(t)
	}
}
