package datadir

// Sabotage breaks rules of this package on purpose, so that tests can show that the simulator
// notices. Each switch is read where a decision is made, in the code that ships.
type Sabotage struct {
	// MembersLater gives a new log its first members in a second step.
	MembersLater bool
	// DeleteFirst makes a start delete all other databases before it has opened the one in use.
	DeleteFirst bool
	// ForgetUse does not make durable which database is in use.
	ForgetUse bool
	// UndoHeal lets a start prefer the database that the log begins with to a newer one.
	UndoHeal bool
}
