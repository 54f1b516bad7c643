package clustersecret

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/textfile"
)

const (
	prefix = "cairn-secret-"
	// mostSecrets limits the number of valid secrets, and so the size of a greeting.
	mostSecrets = 8
	// The word unprotected allows members without a secret.
	unprotected = "none"
)

// Secret is one secret. It is random, so it cannot be guessed from a proof.
type Secret [32]byte

// New returns a new secret.
func New() Secret {
	var s Secret
	_, _ = rand.Read(s[:]) // never fails
	return s
}

// String returns the secret as text. A checksum shows whether a part is missing.
func (s Secret) String() string {
	return prefix + base64.RawURLEncoding.EncodeToString(append(s[:], s.checksum()...))
}

func (s Secret) checksum() []byte {
	sum := sha256.Sum256(append([]byte(prefix), s[:]...))
	return sum[:4]
}

var errNoSecret = errors.New(
	"not a secret from `cairn secret new`, or a part of it is missing")

func parseSecret(word string) (s Secret, err error) {
	text, ok := strings.CutPrefix(word, prefix)
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if !ok || err != nil || len(b) != len(s)+4 {
		return s, errNoSecret
	}
	copy(s[:], b)
	if string(b[len(s):]) != string(s.checksum()) {
		return s, errNoSecret
	}
	return s, nil
}

// Set has the valid secrets.
type Set struct {
	Secrets []Secret
	// Open allows connections with members that have no secret. It is for the time while a running
	// cluster gets its first secret.
	Open bool
}

// Parse reads secrets that are separated by line ends, spaces or commas. # begins a comment. Errors
// never contain a part of a secret.
func Parse(text string) (set Set, err error) {
	n := 0
	for line := range strings.Lines(string(textfile.Decode([]byte(text)))) {
		line, _, _ = strings.Cut(line, "#")
		for _, word := range strings.FieldsFunc(line, func(r rune) bool {
			return strings.ContainsRune(" \t\r\n,\ufeff", r)
		}) {
			n++
			if word == unprotected {
				set.Open = true
				continue
			}
			s, err := parseSecret(word)
			if err != nil {
				return Set{}, fmt.Errorf("cluster secret %d: %w", n, err)
			}
			set.Secrets = append(set.Secrets, s)
		}
	}
	switch {
	case len(set.Secrets) == 0:
		return Set{}, errors.New("there is no cluster secret: make one with `cairn secret new`")
	case len(set.Secrets) > mostSecrets:
		return Set{},
			fmt.Errorf("there are %d cluster secrets, but at most %d count at a time: remove old ones", len(set.Secrets), mostSecrets)
	}
	return set, nil
}

func (s *Set) has(secret Secret) bool {
	found := false
	for _, x := range s.Secrets {
		found = found || x == secret
	}
	return found
}
