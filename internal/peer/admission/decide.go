// Package admission decides who may use the routes of raft and leases, in a cluster that has
// neither a secret nor peer certificates.
//
// Each member has a key in its data directory, and signs with it. It learns the keys of the others
// from their responses at their listed addresses, which a stranger cannot give.
// docs/decisions/network.md#only-members has the threat model, and docs/format/peer.md the bytes.
//
// The package sends no request and never waits for the network. It must not know what a request
// carries.
package admission

// proof is what the signature of a request shows.
type proof int

const (
	noProof     proof = iota // the signature is missing, malformed or wrong
	misdirected              // it is for another member
	outdated                 // it is not for this run of the member
	unknownKey               // it is valid, but nobody vouches for its key
	otherKey                 // it is valid, but the member's address has shown another key
	ownKey                   // the member's address has shown its key
	endorsedKey              // a known member has endorsed its key
)

// facts are all that decide needs to know about a request and its receiver.
type facts struct {
	credentials bool // the sender has the secret, or a certificate that only members have
	proof       proof
	removed     bool // the sender names a member that was removed
	listed      bool // the sender names a member in the receiver's list
	alone       bool // the receiver's list has no other member
	open        bool // a member cannot sign: it is an etcd
}

// Action is what the receiver does with a request.
type Action int

// The values of Action.
const (
	Refuse      Action = iota
	Admit              // serve the request
	Retry              // the sender may succeed with what the response tells it, or a moment later
	Gone               // tell the sender that it was removed
	Misdirected        // tell the sender that another member listens here
)

// Verdict is an action, and the reason for all but Admit.
type Verdict struct {
	Action Action
	Reason string
}

// decide takes the first line that fits.
func decide(f facts) Verdict {
	switch {
	case f.credentials:
		return Verdict{Action: Admit}
	case f.removed: // also without a proof: a removed etcd must learn it, or it runs on
		return Verdict{Gone, "the sender was removed from the cluster"}
	case f.proof == ownKey: // from any address, so the member may have moved, or be behind NAT
		return Verdict{Action: Admit}
	case f.proof == endorsedKey: // the receiver is far behind, or cannot reach the sender
		return Verdict{Action: Admit}
	case f.proof == outdated: // before the open port, so that the stream survives its closing
		return Verdict{Retry, "the signature is for an earlier start of this member"}
	case f.alone:
		return Verdict{Refuse, "this member is alone in its cluster"}
	case f.open: // a stranger could name that member, so its name would prove nothing
		return Verdict{Action: Admit}
	case f.proof == misdirected:
		return Verdict{Misdirected, "the signature is for another member"}
	case f.proof == unknownKey && f.listed: // a joiner, which the receiver is about to call
		return Verdict{Retry, "this member has not yet reached the sender at its peer URL: " +
			"check the URL in \"cairn member list\""}
	case f.proof == unknownKey:
		return Verdict{Refuse, "this member knows neither the sender nor a member that " +
			"vouches for it: if it was away for long, replace it"}
	case f.proof == otherKey: // also for a moment after the sender has lost its key
		return Verdict{Refuse, "the sender's peer URL has shown another key: check the URL in " +
			"\"cairn member list\""}
	}
	return Verdict{Refuse, "the request has no valid signature. An etcd must first answer at " +
		"its peer URL"}
}
