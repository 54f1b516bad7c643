// Package lifecycle decides how a member starts, and when it may serve. It has two duties that
// pull against each other (docs/decisions/membership.md):
//
//   - Two clusters take writes only after an operator has overruled a warning.
//   - A cluster with intact data and a quorum serves, unless an operator has replaced it.
//
// The server builds the parts of a member, and calls these steps in between:
//
//	joined := process.AwaitCluster()     // with autopilot and without data (joining.go)
//	start := process.Plan(data, joined)  // gets the facts that Decide needs, and writes nothing
//	process.Apply(start, log)            // removes the other members, if Decide has said so
//	member := process.NewMember(start)   // has the list of gates
//	member.Watch()                       // calls outsiders, and hears their claims (claims.go)
//	member.AwaitGates()                  // then clients are served
//
// Read start.go and gates.go first. Whoever needs to know whether the member serves asks [Gates].
//
// The package must not build a part, or open a port.
package lifecycle
