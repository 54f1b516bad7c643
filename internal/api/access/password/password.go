// Package password hashes and checks passwords. It remembers results for a while, because a secure
// hash is slow to check. Each new guess still costs a hash: see Checker.Match.
//
// The package does not know users, roles or requests: it gets names, hashes and passwords. It
// never logs or returns a password.
package password

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/base/textfile"
)

// ErrTooMany means that too many passwords wait to be checked. The client may try again at once.
var ErrTooMany = errors.New("password: too many passwords are being checked")

const (
	// remembered is the time for which a verified password is accepted without checking its hash
	// again.
	remembered = 5 * time.Minute
	// mostRemembered bounds the passwords in each of two generations.
	mostRemembered = 16384
	// pauseAfterGuess bounds the guesses of a host for one user, also if hashes are cheap. It does
	// not grow, because clients with the right password may share the address.
	pauseAfterGuess = 100 * time.Millisecond
	// maxBytes is the length from which on bcrypt ignores the rest of a password.
	maxBytes = 72
)

// Config says how passwords are treated.
type Config struct {
	Cost int // cost of bcrypt; 0 stands for its default, 10
	Now  func() time.Time
}

// Checker hashes and checks passwords.
type Checker struct {
	cost int
	now  func() time.Time
	// random for each process, so that remembered passwords cannot be guessed from their marks
	key    [32]byte
	costs  func(cost int) // called for each comparison; only set by tests
	checks queue
	gates  loginGates
	// holds a token while a new password is hashed; this does not wait for logins
	hashes  chan struct{}
	results *recent
}

// New returns a Checker.
func New(cfg Config) (*Checker, error) {
	c := &Checker{
		cost:   cfg.Cost,
		now:    cfg.Now,
		hashes: make(chan struct{}, 1),
		checks: queue{free: max(1, runtime.GOMAXPROCS(0)/2)},
	}
	switch {
	case c.cost == 0:
		c.cost = bcrypt.DefaultCost
	case c.cost < bcrypt.MinCost || c.cost > bcrypt.MaxCost:
		return nil, fmt.Errorf("password: the cost %d is not within %d and %d", c.cost, bcrypt.MinCost, bcrypt.MaxCost)
	}
	if c.now == nil {
		c.now = time.Now
	}
	if _, err := rand.Read(c.key[:]); err != nil {
		return nil, err
	}
	c.results = newRecent(mostRemembered)
	return c, nil
}

// Hash returns the hash to store for a password. It rejects passwords of more than 72 bytes,
// because bcrypt ignores the rest.
func (c *Checker) Hash(ctx context.Context, password string) (string, error) {
	return c.Rehash(ctx, password, "")
}

// Rehash is Hash for a user who has the hash old. It returns old if neither the password nor the
// cost changes, because a new hash ends the user's streams.
func (c *Checker) Rehash(ctx context.Context, password, old string) (string, error) {
	select {
	case c.hashes <- struct{}{}:
	default:
		select {
		case c.hashes <- struct{}{}:
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
	defer func() { <-c.hashes }()
	if len(password) <= maxBytes && Cost(old) == c.cost && c.compare(old, password, c.cost) {
		return old, nil
	}
	h, err := bcrypt.GenerateFromPassword([]byte(password), c.cost)
	return string(h), err
}

// Attempt is an attempt to log in as a user.
type Attempt struct {
	User     string
	From     string // host and port of the client; "" if they are unknown
	Password string
	Hash     string // hash of the right password; "" if the user does not exist or has no password
	// Cost returns the highest cost of all users' hashes. Each wrong password takes as long as a
	// check of such a hash, so the time does not show whether the user exists. nil stands for the
	// cost of new hashes. Cost is not called for remembered passwords.
	Cost func() int
	// MayBeFile is set for a user whose password a member may have read with FromFile. Clients that
	// get the same secret in a variable send all its bytes.
	MayBeFile bool
}

// Cost returns the cost of a hash, or 0 if the text is not a hash.
func Cost(hash string) int {
	n, err := bcrypt.Cost([]byte(hash))
	if err != nil {
		return 0
	}
	return n
}

// compare reports whether a password belongs to a hash. If not, all comparisons together take as
// long as one comparison of the given cost. Each step of the cost doubles the time.
func (c *Checker) compare(hash, password string, cost int) bool {
	try := func(hash string) bool {
		if c.costs != nil {
			c.costs(Cost(hash))
		}
		return bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil
	}
	own := Cost(hash)
	if own == 0 {
		_ = try(c.dummyHash(cost))
		return false
	}
	if try(hash) {
		return true
	}
	for ; own < cost; own++ {
		_ = try(c.dummyHash(own))
	}
	return false
}

// dummyHash returns a hash that matches no known password.
func (c *Checker) dummyHash(cost int) string {
	return fmt.Sprintf("$2a$%02d$%.53s", cost, hex.EncodeToString(c.key[:]))
}

// Check reports whether the password is right. It takes the same time for a wrong password and
// for an unknown user.
func (c *Checker) Check(ctx context.Context, a Attempt) (bool, error) {
	i, err := c.Match(ctx, a, a.Hash)
	return i == 0, err
}

// Match is Check for a name with several passwords, as a user of both APIs has. It returns the
// index of the first hash that the password belongs to, or -1. No password belongs to an empty
// hash. a.Hash is ignored.
//
// A wrong password never makes Match refuse another one. But the lack of a quick response tells a
// client that its password is wrong. So each look at the remembered results that finds nothing has
// to be paid with a hash, before the same host may look again for this user.
func (c *Checker) Match(ctx context.Context, a Attempt, hashes ...string) (int, error) {
	host, network := address.Host(a.From), address.Network(a.From)
	stored := strings.Join(hashes, " ")
	caller := c.mark("caller", host, a.User)
	attempt := c.mark("attempt", host, a.User, stored, a.Password)
	if err := c.gates.enter(ctx, caller, network); err != nil {
		return -1, err
	}
	var pause time.Duration
	defer func() { c.gates.leaveAfter(caller, pause) }()

	unpaid, known := c.results.get(caller, c.now())
	if known && unpaid == 0 {
		index, found := c.results.get(attempt, c.now())
		if found {
			return index, nil
		}
		c.remember(caller, 1) // this stays if the call ends before it gets a processor
	}
	if err := c.checks.enter(ctx, network); err != nil {
		return -1, err
	}
	defer c.checks.leave()
	if unpaid > 0 {
		c.compare("", "", c.costOf(a))
	}
	// After an outage, hundreds of hosts log in as one user. Only the first one needs a hash.
	proof := c.mark("proof", a.User, stored, a.Password)
	index, proved := c.results.get(proof, c.now())
	if !proved {
		index = c.findHash(a, hashes)
	}
	if index < 0 {
		pause = pauseAfterGuess
	} else if !proved {
		c.remember(proof, index)
	}
	c.remember(attempt, index) // also a wrong one: an old password again is no new guess
	c.remember(caller, 0)
	return index, nil
}

func (c *Checker) remember(mark [32]byte, value int) {
	c.results.add(mark, value, c.now().Add(remembered))
}

func (c *Checker) costOf(a Attempt) int {
	if a.Cost == nil {
		return c.cost
	}
	return max(c.cost, a.Cost())
}

// findHash is Match without any memory.
func (c *Checker) findHash(a Attempt, hashes []string) int {
	cost, forms := c.costOf(a), []string{a.Password}
	if file := []byte(a.Password); a.MayBeFile && FromFile(file) != "" {
		// Up to 0.7.0, a member has cut only one line end from the password that it has set.
		forms = append(forms, cutLineEnd(string(textfile.Decode(file))), FromFile(file))
	}
	forms = slices.Compact(forms)
	return slices.IndexFunc(hashes, func(hash string) bool {
		return slices.ContainsFunc(forms, func(p string) bool { return c.compare(hash, p, cost) })
	})
}

// FromFile returns the password in a file, without the byte order mark and the line ends that
// editors and shells add.
func FromFile(content []byte) string {
	text := string(textfile.Decode(content))
	for strings.HasSuffix(text, "\n") {
		text = cutLineEnd(text)
	}
	return text
}

func cutLineEnd(text string) string {
	line, ended := strings.CutSuffix(text, "\n")
	if ended {
		return strings.TrimSuffix(line, "\r")
	}
	return line
}

// mark returns the key under which something is remembered.
func (c *Checker) mark(parts ...string) [32]byte {
	m := hmac.New(sha256.New, c.key[:])
	for _, s := range parts {
		m.Write(binary.AppendUvarint(nil, uint64(len(s))))
		m.Write([]byte(s))
	}
	return [32]byte(m.Sum(nil))
}
