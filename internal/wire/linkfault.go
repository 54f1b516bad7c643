package wire

// LinkFault says why a request to the peer port of a member has failed. Reports carry these texts.
type LinkFault string

// The values of LinkFault. It is empty if the cause is not known, as after a timeout.
const (
	LinkDown         LinkFault = "down"          // nothing listens at the address
	LinkStarting     LinkFault = "starting"      // the member still reads its data
	LinkRejected     LinkFault = "rejected"      // a member has ended the connection
	LinkCertificate  LinkFault = "certificate"   // one side refuses the TLS of the other
	LinkSecret       LinkFault = "secret"        // the cluster secrets differ
	LinkOlderRelease LinkFault = "older-release" // one side lacks the level of the cluster
	LinkOtherCluster LinkFault = "other-cluster"
)

// Alive reports whether the fault proves that a process runs at the address.
func (f LinkFault) Alive() bool { return f != "" && f != LinkDown }
