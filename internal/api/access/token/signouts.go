package token

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// The text of a sign-out in the log is a list of NAME@EXPIRY, with spaces between them, or
// askAgain. docs/format/datadir.md describes it.
const (
	askAgain = "?"
	// maxSignOuts bounds the sign-outs that a member remembers. A further one replaces the oldest.
	maxSignOuts = 10_000
	// signOutsInEntry bounds the sign-outs of one entry, which then has 11 kB.
	signOutsInEntry = 256
	retryPause      = time.Second
)

// SignOuts remembers which tokens their users have ended. No snapshot has them, so the members
// repeat them in the log for one that may have missed some.
type SignOuts struct {
	mu    sync.RWMutex
	names map[string]struct{}
	order []signOut // the oldest first

	missed chan struct{} // this member must ask
	asked  chan struct{} // a member has asked
}

type signOut struct {
	name    string
	expires int64 // Unix time; afterwards no member needs it
}

func (s signOut) String() string { return s.name + "@" + strconv.FormatInt(s.expires, 10) }

func newSignOuts() *SignOuts {
	return &SignOuts{names: map[string]struct{}{}, missed: make(chan struct{}, 1),
		asked: make(chan struct{}, 1)}
}

// SignOutsOf returns the sign-outs of a provider, or nil if it has no tokens.
func SignOutsOf(p Provider) *SignOuts {
	switch p := p.(type) {
	case *simple:
		return p.signOuts
	case *signed:
		return p.signOuts
	}
	return nil
}

func raise(signal chan struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}

// apply takes the text of an entry, and returns the names in it.
func (s *SignOuts) apply(text string, now time.Time) (names []string) {
	if text == askAgain {
		raise(s.asked)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for word := range strings.FieldsSeq(text) {
		name, digits, _ := strings.Cut(word, "@")
		expires, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			continue
		}
		names = append(names, name)
		if _, known := s.names[name]; !known {
			name = strings.Clone(name) // the entry may be large
			s.names[name] = struct{}{}
			s.order = append(s.order, signOut{name, expires})
		}
	}
	for len(s.order) > maxSignOuts || (len(s.order) > 0 && s.order[0].expires < now.Unix()) {
		delete(s.names, s.order[0].name)
		s.order = s.order[1:]
	}
	return names
}

// has computes the name only if there are sign-outs: each call of a client comes here.
func (s *SignOuts) has(token string, nameOf func(string) string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.names) == 0 {
		return false
	}
	_, ok := s.names[nameOf(token)]
	return ok
}

// current returns the sign-outs that have not expired, as the texts of entries.
func (s *SignOuts) current(now time.Time) (texts []string) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var words []string
	for _, one := range s.order {
		if one.expires >= now.Unix() {
			words = append(words, one.String())
		}
	}
	for part := range slices.Chunk(words, signOutsInEntry) {
		texts = append(texts, strings.Join(part, " "))
	}
	return texts
}

// Run asks for the sign-outs that this member may have missed, and answers such questions, until
// ctx ends. announce writes a text to the log. After its error, Run tries again.
func (s *SignOuts) Run(ctx context.Context, announce func(text string) error) {
	for {
		var texts []string
		select {
		case <-ctx.Done():
			return
		case <-s.missed:
			texts = []string{askAgain}
		case <-s.asked:
			texts = s.current(time.Now())
		}
		for _, text := range texts {
			for announce(text) != nil {
				if clock.Sleep(ctx, retryPause) != nil {
					return
				}
			}
		}
	}
}
