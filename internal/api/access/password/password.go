// Package password hashes and checks passwords. It limits how often a client may try, and
// remembers verified passwords for a while, because a secure hash is slow to check.
//
// The package does not know users, roles or requests: it gets names, hashes and passwords. It
// never logs or returns a password.
package password

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"
)

// ErrTooMany means that too many passwords wait to be checked.
var ErrTooMany = errors.New("password: too many passwords are being checked")

// ErrBusy is the ErrTooMany of a client that has made no mistake. It may try again at once.
var ErrBusy = fmt.Errorf("%w", ErrTooMany)

const (
	// remembered is the time for which a verified password is accepted without checking its hash
	// again.
	remembered = 5 * time.Minute
	// mostRemembered bounds the passwords in each of two generations.
	mostRemembered = 8192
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
	// running has a channel for each check that runs or waits in the queue, by the mark of its name
	// and password. So the queue bounds it. The end of the check closes the channel.
	running sync.Map
	// holds a token while a new password is hashed; this does not wait for logins
	hashes   chan struct{}
	verified *recent
	failures *penalties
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
	c.verified, c.failures = newRecent(mostRemembered), newPenalties()
	return c, nil
}

// Hash returns the hash to store for a password. It rejects passwords of more than 72 bytes,
// because bcrypt ignores the rest.
func (c *Checker) Hash(ctx context.Context, password string) (string, error) {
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
	h, err := bcrypt.GenerateFromPassword([]byte(password), c.cost)
	return string(h), err
}

// Attempt is an attempt to log in as a user.
type Attempt struct {
	User     string
	Client   string // name of the client, see package address; "" if it is unknown
	Password string
	Hash     string // hash of the right password; "" if the user does not exist or has no password
	// Cost returns the highest cost of all users' hashes. Each wrong password takes as long as a
	// check of such a hash, so the time does not show whether the user exists. nil stands for the
	// cost of new hashes. Cost is not called for remembered passwords.
	Cost func() int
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
// for an unknown user. A client with many wrong passwords is rejected for a while without a
// check. Other clients are not, so no client can prevent a user from logging in elsewhere.
func (c *Checker) Check(ctx context.Context, a Attempt) (bool, error) {
	i, err := c.Match(ctx, a, a.Hash)
	return i == 0, err
}

// Match is Check for a name with several passwords, as a user of both APIs has. It returns the
// index of the first hash that the password belongs to, or -1. No password belongs to an empty
// hash. a.Hash is ignored.
func (c *Checker) Match(ctx context.Context, a Attempt, hashes ...string) (int, error) {
	if i, known := c.remembered(a, hashes); known {
		return i, nil
	}
	name, client := mistakes{a.Client, sha256.Sum256([]byte(a.User))}, mistakes{client: a.Client}
	if c.failures.punished(c.now(), name, freeFailures, mostPenalty) ||
		c.failures.punished(c.now(), client, freeForClient, mostForClient) {
		return -1, ErrTooMany
	}
	// After an outage, hundreds of clients of one user log in at once, and each hash takes tens of
	// milliseconds. So they wait for the first of them, whose success is then remembered.
	mark, done := c.mark(a, strings.Join(hashes, " "), true), make(chan struct{})
	if first, waits := c.running.LoadOrStore(mark, done); waits {
		select {
		case <-first.(chan struct{}):
		case <-ctx.Done():
			return -1, ctx.Err()
		}
	} else {
		defer close(done)
		defer c.running.Delete(mark)
	}
	if i, known := c.remembered(a, hashes); known {
		return i, nil
	}
	if err := c.checks.enter(ctx, a.Client); err == ErrTooMany {
		return -1, ErrBusy
	} else if err != nil {
		return -1, err
	}
	defer c.checks.leave()
	if i, known := c.remembered(a, hashes); known { // the first of the equal logins has given up
		return i, nil
	}
	cost := c.cost
	if a.Cost != nil {
		cost = max(cost, a.Cost())
	}
	for i, hash := range hashes {
		if !c.compare(hash, a.Password, cost) {
			continue
		}
		c.failures.forget(name)
		end := c.now().Add(remembered)
		for _, before := range hashes[:i] {
			c.verified.add(c.mark(a, before, false), end)
		}
		c.verified.add(c.mark(a, hash, true), end)
		return i, nil
	}
	c.failures.add(c.now(), name)
	c.failures.add(c.now(), client)
	return -1, nil
}

// remembered is Match for passwords that were verified recently.
func (c *Checker) remembered(a Attempt, hashes []string) (i int, known bool) {
	for i, hash := range hashes {
		switch {
		case hash == "":
		case c.verified.has(c.mark(a, hash, true), c.now()):
			return i, true
		case i == len(hashes)-1 || !c.verified.has(c.mark(a, hash, false), c.now()):
			return -1, false
		}
	}
	return -1, false
}

// mark returns the key under which the result for a password and a hash is remembered.
func (c *Checker) mark(a Attempt, hash string, belongs bool) [32]byte {
	m := hmac.New(sha256.New, c.key[:])
	if !belongs {
		m.Write([]byte{0})
	}
	for _, s := range []string{a.User, hash, a.Password} {
		sum := sha256.Sum256([]byte(s))
		m.Write(sum[:])
	}
	return [32]byte(m.Sum(nil))
}
