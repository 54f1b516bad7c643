package access

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access/address"
	"github.com/cairn-kv/cairn/internal/base/logging"
)

const (
	// maxFailingHosts bounds the hosts whose failed logins a member counts.
	maxFailingHosts = 32
	// A host is forgotten after failuresKept without a failed login.
	failuresKept = time.Minute
)

// Refusals tells the operator which credentials a member refuses, and why. Clients get only etcd's
// errors. A nil Refusals tells nothing.
type Refusals struct {
	// Each kind has its own limit, so that a frequent one hides no other.
	logins logging.Repeated
	tokens logging.Repeated
	names  logging.Repeated

	mu    sync.Mutex
	hosts []failingHost // the latest failure is last
}

type failingHost struct {
	host  string
	count int
	last  time.Time
}

// NewRefusals returns Refusals that write to a log.
func NewRefusals(log *slog.Logger) *Refusals {
	r := &Refusals{}
	r.logins.Log, r.tokens.Log, r.names.Log = log, log, log
	return r
}

// Login notes a wrong password or an unknown user. from is the client's host and port.
func (r *Refusals) Login(user, from string) {
	if r == nil {
		return
	}
	r.logins.Warn("a login has a wrong password or an unknown user",
		"user", logging.Shown(user), "remote-addr", from)
	r.mu.Lock()
	defer r.mu.Unlock()
	now := failingHost{host: address.Host(from), count: 1, last: time.Now()}
	i := slices.IndexFunc(r.hosts, func(h failingHost) bool { return h.host == now.host })
	if i >= 0 && time.Since(r.hosts[i].last) < failuresKept {
		now.count += r.hosts[i].count
	}
	if i >= 0 {
		r.hosts = slices.Delete(r.hosts, i, i+1)
	} else if len(r.hosts) == maxFailingHosts {
		r.hosts = slices.Delete(r.hosts, 0, 1)
	}
	r.hosts = append(r.hosts, now)
}

// FailedLogins returns the number of failed logins of each host whose logins still fail.
func (r *Refusals) FailedLogins() map[string]int {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := map[string]int{}
	for _, h := range r.hosts {
		if time.Since(h.last) < failuresKept {
			counts[h.host] = h.count
		}
	}
	return counts
}

func (r *Refusals) noteToken(user, reason string) {
	if r != nil {
		r.tokens.Warn("refused a JWT", "user", logging.Shown(user), "error", reason)
	}
}

func (r *Refusals) noteName(name, from string) {
	if r != nil {
		r.names.Warn("refused a call: its certificate or token names no user",
			"user", logging.Shown(name), "remote-addr", from)
	}
}
