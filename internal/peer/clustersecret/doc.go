// Package clustersecret lets the members of a cluster prove to each other that they know a common
// secret. It must not know what they send afterwards.
//
// A member that dials another one always uses TLS, also for http URLs. In the handshake both sides
// agree on Protocol. Then each side proves that it knows the secret. The proof is bound to this TLS
// connection (see proof). So an attacker between the two members cannot use it: the attacker has
// two connections, and a proof for one is not valid on the other. For the same reason a proof
// cannot be replayed. After the proofs, the connection carries ordinary HTTP.
package clustersecret
