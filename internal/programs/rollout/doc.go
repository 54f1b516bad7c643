// Package rollout decides all that one instance of "cairn run" does: when it is listed, when its
// program restarts, and with which settings. docs/decisions/rollout.md has the design.
//
// An Instance has no goroutine, clock, file or socket. Its driver tells it what has happened, and
// carries out what it answers:
//
//	in := rollout.New(cfg)
//	for event := rollout.Event(rollout.Tick{}); ; event = awaitEvent(in.WakeAt()) {
//		for _, action := range in.Step(time.Now(), event) {
//			carryOut(action) // without waiting: its result is a later event
//		}
//	}
//
// Package supervise/service is the driver for real programs. The tests of this package drive up to
// 500 instances in a simulation.
//
// Step takes the event (instance.go), and then goes through these files:
//
//	begin.go    chooses the settings of the first start
//	judge.go    proves the program's settings, or goes back
//	turn.go     decides whether the instance takes newer settings now
//	steer.go    lists, withdraws, stops and starts
//	publish.go  writes the instance's record
//
// A Guard (guard.go) checks the settings before they become an event.
package rollout
