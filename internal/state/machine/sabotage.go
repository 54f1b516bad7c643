package machine

// Sabotage breaks rules of this package on purpose, so that tests can show that the simulator
// notices. Each switch is read where a decision is made, in the code that ships.
type Sabotage struct {
	// IndexBeforeEntry stores the applied index in a batch of its own, before the changes.
	IndexBeforeEntry bool
	// RefuseUnread takes a txn that could not read the database for one that is refused.
	RefuseUnread bool
	// RepeatWrites applies a write again that a client has sent twice.
	RepeatWrites bool
}
