// Package signature proves that a request comes from a listed member, in a cluster that has neither
// a secret nor peer certificates. Each process signs with a key of its own. The receiver gets the
// public key from the address that its list has for the sender, so a stranger would have to listen
// there. docs/decisions/network.md#without-a-secret has the reasons, and docs/format/peer.md the
// bytes. The package must not know what a request carries.
package signature

import (
	"crypto/ed25519"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

const (
	header = "X-Cairn-Signature"
	// headerForm has the version, the ID of the member, the public key and the signature.
	headerForm = "1 %x %x %x"
)

// signedText names the receiver. So whoever gets a request cannot use its signature elsewhere.
func signedText(from cluster.ID, toHost string) []byte {
	return fmt.Appendf(nil, "cairn signature 1 from %s to %s", from, strings.ToLower(toHost))
}

// Signer signs requests. Its key exists only in the memory of its process.
type Signer struct {
	public  ed25519.PublicKey
	private ed25519.PrivateKey
	member  atomic.Uint64
}

// NewSigner returns a signer with a new key. It signs nothing before SignAs.
func NewSigner() *Signer {
	public, private, _ := ed25519.GenerateKey(nil) // the system's source of randomness cannot fail
	return &Signer{public: public, private: private}
}

// PublicKey is what the member has to show at Path.
func (s *Signer) PublicKey() []byte { return s.public }

// SignAs sets the member in whose name the requests are sent.
func (s *Signer) SignAs(member cluster.ID) { s.member.Store(uint64(member)) }

// Sign adds the signature to a request. s may be nil.
func (s *Signer) Sign(r *http.Request) {
	if s == nil || s.member.Load() == 0 {
		return
	}
	from := s.member.Load()
	signature := ed25519.Sign(s.private, signedText(cluster.ID(from), r.URL.Host))
	r.Header.Set(header, fmt.Sprintf(headerForm, from, []byte(s.public), signature))
}
