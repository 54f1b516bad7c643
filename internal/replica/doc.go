// Package replica has every decision of one member: what it proposes and proposes again, which
// reads it may answer, when leases end, and when its disk costs it the leadership. It must not call
// a logger: it returns events.
//
// A [Replica] is passive, like raft's RawNode, which it owns. Its owner tells it what has happened,
// and carries out the work that it returns. The server (package host) and the simulator (package
// sim) are the two owners, so the simulator tests the decisions that ship.
//
// # The loop
//
// One goroutine at a time runs a round:
//
//	for {
//		// Wait for a message, a report, a new command, or r.NextWork(). Then:
//		r.Peers(connections)
//		r.Receive(message)          // for each message of another member
//		r.Appended(now, job)        // for each job that the log has made durable
//		r.Applied(now, job, report) // for each job that the machine has applied
//		r.Read(ticket)              // or another request: Renew, MoveLeader, ...
//		if now >= r.NextTick() {
//			r.RefreshView(view)
//			r.Tick(now, wall)
//		}
//		if err := r.Work(now, &out); err != nil {
//			r.Failed(true, err)
//		}
//		transport.Send(out.Send)
//		log.Queue(out.Append)
//		applier.Queue(out.Apply)
//		wake(out.Answers) // Output has all fields, in the order of the work
//	}
//
// The log and the applier work beside the rounds, and report to a later round:
//
//	for left := jobs; len(left) > 0; { // the log
//		left = write.Next(left) // joins many jobs into one write and one sync
//		store(write)
//		reportAppended(write)
//	}
//
//	machine.Apply(job.Entries, &effects) // the applier
//	publish(effects.Changes)
//	answers := shared.Claim(effects.Results, machine.Applied(), nil)
//	reportApplied(job)
//	wake(answers)
//
// # Callers
//
// [Shared] is the part that any goroutine may use. A write enters through [Shared.Admit], and waits
// in a queue while the log is busy. The next Work gives raft all writes whose turn it is (package
// turns). A caller waits with a [Ticket], and gets one [Answer].
//
// An error of Admit means that the command has no effect. An error in an Answer to a command means
// that its outcome is not known, unless it is a refusal or wire.ErrTimeoutUnsent.
//
// # Invariants
//
// The owner must keep these:
//
//   - now never goes back.
//   - It reports each job once and in order, until the log fails. It reports an append job only
//     when that is durable.
//   - It queues the report of an apply job before it wakes the callers of that job.
//
// The replica keeps these:
//
//   - It starts no goroutine, never waits, and uses no clock, file or socket. Only raft draws
//     random numbers, for its election timeouts.
//   - Each accepted ticket gets exactly one answer, at the latest from [Replica.Close].
//   - It proposes a command again only if the first proposal can never take effect.
//   - What a leader decides, such as the end of a lease, is proposed only in that leader's term.
//   - It answers a read only when every write that was acknowledged before is applied here.
//   - It lets the log drop entries only after the database has flushed them.
//
// The files in testdata show rounds as text. Begin with elections.txt.
package replica
