package token

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/renewers"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/wire"
)

// The text of a sign-out in the log is a list of NAME@EXPIRY@OWNER, with spaces between them, or
// askAgain. docs/format/datadir.md describes it.
const (
	askAgain = "?"
	// maxSignOuts bounds the sign-outs that a member remembers. See makeRoom.
	maxSignOuts = 10_000
	// signOutsInEntry bounds the sign-outs of one entry, which then has 20 kB.
	signOutsInEntry = 256
	retryPause      = time.Second
)

// SignOuts remembers which tokens their users have ended. No snapshot has them, so the members
// repeat them in the log for one that may have missed some. Has and Count accept nil.
type SignOuts struct {
	mu    sync.RWMutex
	names map[wire.Digest]struct{}
	order []signOut           // the oldest first
	owned map[wire.Digest]int // how many each owner has
	count atomic.Uint64

	missed chan struct{} // this member must ask
	asked  chan struct{} // a member has asked
	added  chan struct{} // the file lacks one
	file   *signOutFile  // nil unless KeepSignOuts has set it
}

type signOut struct {
	name    wire.Digest
	expires int64       // Unix time; afterwards no member needs it
	owner   wire.Digest // of the user's name
}

// nameOf names a token in the log. The token itself must not stand there: an etcd prints the entry,
// and still accepts the token. The name leaves out the last part, because one login can have
// several: the signatures of a JWT, or the early and the exact index of a simple token.
func nameOf(token string) wire.Digest {
	login, _, _ := strings.CutLast(token, ".")
	return renewers.DigestOf(login)
}

func newSignOut(token, user string, expires int64) signOut {
	return signOut{nameOf(token), expires, renewers.DigestOf(user)}
}

func (s signOut) String() string {
	return fmt.Sprintf("%x@%d@%x", s.name[:], s.expires, s.owner[:])
}

func parseSignOut(word string) (s signOut, ok bool) {
	name, rest, _ := strings.Cut(word, "@")
	digits, owner, _ := strings.Cut(rest, "@")
	var err error
	s.expires, err = strconv.ParseInt(digits, 10, 64)
	return s, err == nil && parseDigest(&s.name, name) && parseDigest(&s.owner, owner)
}

func parseDigest(to *wire.Digest, text string) bool {
	b, err := hex.DecodeString(text)
	copy(to[:], b)
	return err == nil && len(b) == len(to)
}

func newSignOuts() *SignOuts {
	return &SignOuts{
		names:  map[wire.Digest]struct{}{},
		owned:  map[wire.Digest]int{},
		missed: make(chan struct{}, 1),
		asked:  make(chan struct{}, 1),
		added:  make(chan struct{}, 1),
	}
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
func (s *SignOuts) apply(text string, now time.Time) (names []wire.Digest) {
	if text == askAgain {
		raise(s.asked)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.order = slices.DeleteFunc(s.order, func(one signOut) bool {
		expired := one.expires < now.Unix()
		if expired {
			s.unlist(one)
		}
		return expired
	})
	for word := range strings.FieldsSeq(text) {
		one, ok := parseSignOut(word)
		if !ok {
			continue
		}
		names = append(names, one.name)
		if _, known := s.names[one.name]; !known {
			s.makeRoom()
			s.names[one.name] = struct{}{}
			s.owned[one.owner]++
			s.order = append(s.order, one)
			s.count.Add(1)
			raise(s.added)
		}
	}
	return names
}

// makeRoom forgets the oldest sign-out of the user who has the most, if the list is full. So a user
// who fills the list does not bring back the tokens of others.
func (s *SignOuts) makeRoom() {
	if len(s.order) < maxSignOuts {
		return
	}
	most := slices.Max(slices.Collect(maps.Values(s.owned)))
	i := slices.IndexFunc(s.order, func(one signOut) bool { return s.owned[one.owner] == most })
	s.unlist(s.order[i])
	s.order = slices.Delete(s.order, i, i+1)
}

// unlist takes a sign-out from the maps. The caller takes it from order.
func (s *SignOuts) unlist(one signOut) {
	delete(s.names, one.name)
	s.owned[one.owner]--
	if s.owned[one.owner] == 0 {
		delete(s.owned, one.owner)
	}
}

// Count rises with each new sign-out. A stream needs to call Has only after that.
func (s *SignOuts) Count() uint64 {
	if s == nil {
		return 0
	}
	return s.count.Load()
}

// Has reports whether a sign-out has ended a token.
func (s *SignOuts) Has(token string) bool {
	if s.Count() == 0 { // each call with a JWT comes here
		return false
	}
	name := nameOf(token)
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, ok := s.names[name]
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
