// Package rollout decides all that one instance of "cairn run" does: when it is listed, when its
// program restarts, and with which settings. docs/decisions/rollout.md has the rules, and
// testdata/nights.txt shows them at work.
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
// Package service is the driver for real programs. The tests of this package drive up to 500
// instances in a simulation.
//
// An instance says in its record how it is, and does what the roster.State of its service says:
//
//	phases.go   the table of its phases
//	course.go   finds its settings at the stable revision and at the target
//	start.go    chooses the settings of each start
//	program.go  judges the program, and ends the turn
//	listing.go  lists and withdraws the instance
//	publish.go  writes the record, and the state
//	lead.go     gives out the turns, and completes the rollout. One instance does that for all
package rollout
