package token

import (
	"container/list"
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/renewers"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	prefixLetters = 16
	letters       = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	// mostTokens bounds the number of stored tokens. Above it, the least recently used token is
	// removed.
	mostTokens = 1 << 20
	sweepEvery = time.Second
	// signOutKeep is for a member that is cut off: calls can keep a token alive there.
	signOutKeep = 24 * time.Hour
)

// simple is the provider of simple tokens: random letters, and the index of the login in the log.
// Each member keeps the tokens in memory. A token expires when it has not been used for ttl.
// Beside an etcd, a login has an early token, too (see Peers). Both share one record.
type simple struct {
	ttl   time.Duration
	now   func() time.Time
	most  int // maximum number of tokens
	peers func() Peers

	renewers *renewers.Table
	signOuts *SignOuts

	mu     sync.Mutex
	tokens map[string]*list.Element      // of held
	byName map[wire.Digest]*list.Element // see nameOf
	byUse  *list.List                    // least recently used token first
	users  map[string]map[string]struct{}

	stop chan struct{}
	wg   sync.WaitGroup
}

type held struct {
	token string
	user  string
	until time.Time
	early bool // the early token of this login is valid, too
}

func newSimple(cfg Config) *simple {
	s := &simple{
		ttl:    cfg.TTL,
		now:    time.Now,
		most:   mostTokens,
		peers:  cfg.Peers,
		tokens: map[string]*list.Element{},
		byName: map[wire.Digest]*list.Element{},
		byUse:  list.New(),
		users:  map[string]map[string]struct{}{},
		stop:   make(chan struct{}),

		renewers: renewers.New(),
		signOuts: newSignOuts(),
	}
	if s.peers == nil {
		s.peers = func() Peers { return Peers{} }
	}
	s.wg.Go(func() {
		for {
			select {
			case <-s.stop:
				return
			case <-time.After(clock.UntilNext(sweepEvery)):
				s.sweep()
			}
		}
	})
	return s
}

// RenewersOf returns the tokens of a provider that renew leases, or nil if it stores no tokens.
func RenewersOf(p Provider) *renewers.Table {
	if s, ok := p.(*simple); ok {
		return s.renewers
	}
	return nil
}

// Renewers implements Provider.
func (s *simple) Renewers(text string) { s.renewers.Announced(text) }

// Skipped implements Provider.
func (s *simple) Skipped() {
	s.renewers.Missed()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.tokens) > 0 {
		raise(s.signOuts.missed)
	}
}

// Close implements Provider.
func (s *simple) Close() {
	close(s.stop)
	s.wg.Wait()
}

// Prefix implements Provider.
func (s *simple) Prefix() (string, error) {
	out := make([]byte, 0, prefixLetters)
	for len(out) < prefixLetters {
		var b [2 * prefixLetters]byte
		if _, err := rand.Read(b[:]); err != nil {
			return "", err
		}
		for _, x := range b {
			// Larger values are skipped, because they would make some letters more likely than
			// others.
			if limit := 256 / len(letters) * len(letters); int(x) < limit &&
				len(out) < prefixLetters {
				out = append(out, letters[int(x)%len(letters)])
			}
		}
	}
	return string(out), nil
}

// Issue implements Provider. Simple tokens are made by the log entry of the login instead.
func (s *simple) Issue(string, uint64, string) (string, error) {
	return "", wire.ErrInvalidAuthToken
}

// ForClient implements Provider. If no token suits all members, those of cairn come first.
func (s *simple) ForClient(token string) string {
	prefix, index, ok := split(token)
	if p := s.peers(); !ok || !p.Early || p.Exact {
		return token
	}
	if _, ok := s.find(token, true); !ok { // the etcd has come after the login
		return token
	}
	return join(prefix, index-1)
}

func split(token string) (prefix string, index uint64, ok bool) {
	prefix, digits, _ := strings.Cut(token, ".")
	index, err := strconv.ParseUint(digits, 10, 64)
	return prefix, index, len(prefix) == prefixLetters && err == nil
}

// IsSimple reports whether a text has the form of a simple token.
func IsSimple(token string) bool {
	_, _, ok := split(token)
	return ok
}

func join(prefix string, index uint64) string {
	return prefix + "." + strconv.FormatUint(index, 10)
}

// Login implements Provider.
func (s *simple) Login(user, token string) {
	p := s.peers()
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.tokens[token]; ok {
		return
	}
	if len(s.tokens) >= s.most {
		s.remove(s.byUse.Front())
	}
	s.tokens[token] = s.byUse.PushBack(&held{token, user, s.now().Add(s.ttl), p.Early || p.Unknown})
	s.byName[nameOf(token)] = s.tokens[token]
	if s.users[user] == nil {
		s.users[user] = map[string]struct{}{}
	}
	s.users[user][token] = struct{}{}
}

func (s *simple) remove(e *list.Element) {
	h := s.byUse.Remove(e).(*held)
	delete(s.tokens, h.token)
	delete(s.byName, nameOf(h.token))
	delete(s.users[h.user], h.token)
	if len(s.users[h.user]) == 0 {
		delete(s.users, h.user)
	}
}

// SignOutText implements Provider.
func (s *simple) SignOutText(token, user string) string {
	return newSignOut(token, user, s.now().Add(s.ttl+signOutKeep).Unix()).String()
}

// Logout implements Provider.
func (s *simple) Logout(user, signOut string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if signOut != "" {
		for _, name := range s.signOuts.apply(signOut, s.now()) {
			if e, ok := s.byName[name]; ok {
				s.remove(e)
			}
		}
		return
	}
	if user == "" {
		clear(s.tokens)
		clear(s.byName)
		clear(s.users)
		s.byUse.Init()
		return
	}
	for token := range s.users[user] { // in any order: all of them go
		s.remove(s.tokens[token])
	}
}

func (s *simple) sweep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for e := s.byUse.Front(); e != nil && !e.Value.(*held).until.After(
		s.now()); e = s.byUse.Front() {
		s.remove(e)
	}
}

// find returns the user of an exact token, and extends the life of the token. With early, it finds
// only a login that has an early token.
func (s *simple) find(token string, early bool) (user string, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.tokens[token]
	if !ok || early && !e.Value.(*held).early {
		return "", false
	}
	h := e.Value.(*held)
	now := s.now()
	if !h.until.After(now) {
		s.remove(e)
		return "", false
	}
	h.until = now.Add(s.ttl)
	s.byUse.MoveToBack(e)
	return h.user, true
}

// Identify implements Provider.
func (s *simple) Identify(_ context.Context, token string, revision uint64) (auth.Identity, error) {
	if user, ok := s.find(token, false); ok {
		return auth.Identity{User: user, Revision: revision}, nil
	}
	prefix, index, ok := split(token)
	if !ok || token != join(prefix, index) {
		return auth.Identity{}, wire.ErrInvalidAuthToken
	}
	if user, ok := s.find(join(prefix, index+1), true); ok {
		return auth.Identity{User: user, Revision: revision}, nil
	}
	return auth.Identity{}, &NotApplied{Index: index, OrNext: s.peers().Early}
}
