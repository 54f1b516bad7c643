package wire

// Forwarder is the member that passes renewals of leases on to its leader. The zero value stands
// for none, and for a sender that does not name itself.
type Forwarder struct {
	ID   uint64
	Term uint64 // that it had after the renewals had come
}
