package audit

import (
	"slices"
	"sync"
	"time"
)

const (
	// maxEach is the number of anonymous calls from one client that get records of their own in
	// each period. The others are counted: a client without credentials must not fill the log,
	// which would remove the records of others.
	maxEach = 30
	// maxAll is the same for all clients together: one may have many addresses.
	maxAll       = 500
	period       = time.Minute
	mostClients  = 1024 // clients that are counted separately
	mostLogins   = 8    // user names in the line of one client
	maxLogin     = 64   // bytes of such a name
	keysOfNobody = 2    // keys in the record of an anonymous call
)

// repeats counts anonymous calls of the present period.
type repeats struct {
	mu      sync.Mutex
	clients map[string]*repeated
	told    int // records of all clients
}

type repeated struct {
	told   int
	count  int
	method string
	logins []string
}

// repeatedLine is the line for calls that have no records of their own.
type repeatedLine struct {
	Time   string   `json:"ts"`
	API    string   `json:"api"`
	Method string   `json:"method"`
	From   string   `json:"from,omitempty"`
	Count  int      `json:"count"`
	Last   string   `json:"last_method"`
	Logins []string `json:"logins,omitempty"`
}

// counts reports whether a call is only counted, and gets no record.
func (r *repeats) counts(rec *Record) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.clients == nil {
		r.clients = map[string]*repeated{}
	}
	client := rec.Client
	c := r.clients[client]
	if c == nil {
		if len(r.clients) >= mostClients {
			client = "" // all other clients together
			c = r.clients[client]
		}
		if c == nil {
			c = &repeated{}
			r.clients[client] = c
		}
	}
	if c.told < maxEach && r.told < maxAll {
		c.told++
		r.told++
		return false
	}
	c.count++
	c.method = short(rec.Method, maxBytes)
	if login := short(rec.Login, maxLogin); login != "" && len(c.logins) < mostLogins &&
		!slices.Contains(c.logins, login) {
		c.logins = append(c.logins, login)
	}
	return true
}

// end returns the lines of a period, and starts the next period.
func (r *repeats) end(now time.Time) (lines []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for client, c := range r.clients { // in any order
		if c.count > 0 {
			lines = append(
				lines,
				encode(
					repeatedLine{
						Time:   now.UTC().Format(timeForm),
						API:    "server",
						Method: "repeated",
						From:   client,
						Count:  c.count,
						Last:   c.method,
						Logins: c.logins,
					},
				)...)
		}
	}
	r.clients, r.told = nil, 0
	return lines
}
