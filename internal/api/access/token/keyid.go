package token

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
)

// KeyID returns a text that is equal for providers that accept each other's tokens. It is "" if
// that is unknown.
func KeyID(p Provider) string {
	switch p := p.(type) {
	case *signed:
		return p.keyID()
	case *simple:
		return "simple"
	}
	return ""
}

// fingerprint is short and slow, because users can read it, and a key for HMAC may be a weak word.
func (s *signed) fingerprint() string {
	const rounds, size = 100_000, 3
	key, isSecret := s.public.([]byte)
	if !isSecret {
		key, _ = x509.MarshalPKIXPublicKey(s.public) // load accepts only types that this knows
	}
	sum, err := pbkdf2.Key(sha256.New, string(key), []byte("cairn JWT key ID"), rounds, size)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%s key %x", s.method.Alg(), sum)
}
