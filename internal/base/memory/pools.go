package memory

// SmallRequest is the size up to which a request never waits for those of other clients.
const SmallRequest = 64 << 10

// Pools has the memory of all calls of a process. internal/api/doc.go shows their sum.
//
// They cannot deadlock: a call waits for them only in the order Requests, Lists, Responses, and
// nobody waits for the others. They stay apart, so that no kind of call locks out another one.
type Pools struct {
	Requests   Pool // large requests that arrive or are being handled
	Unreserved Pool // what HTTP/2 clients send without asking: new streams, their first windows
	Lists      Pool // the lists that streams of ranges keep
	Responses  Pool // large responses. A larger one takes all of it
	Waiting    Pool // large requests whose calls have no limit in time, such as locks
	Watchers   Pool // watchers and their ranges
	Peers      Pool // messages that other members send outside of their streams
}

// NewPools divides the limit. largest is the size of the largest message of a client.
func (l Limit) NewPools(largest int64) *Pools {
	requests, responses := max(l.part(16, 128<<20), 4*largest), l.part(8, 256<<20)
	return &Pools{
		Requests:   Pool{Name: "requests", Size: requests, Pace: Sending},
		Unreserved: Pool{Name: "unreserved", Size: min(4*requests, 128<<20)},
		Lists:      Pool{Name: "lists", Size: responses},
		Responses:  Pool{Name: "responses", Size: responses, Spare: responses / 4, Pace: Reading},
		Waiting:    Pool{Name: "waiting", Size: max(l.part(64, 32<<20), largest)},
		Watchers:   Pool{Name: "watchers", Size: l.part(4, unbounded)},
		Peers:      Pool{Name: "peers", Size: max(128<<20, 2*largest)},
	}
}

// All returns the pools.
func (p *Pools) All() []*Pool {
	return []*Pool{&p.Requests, &p.Unreserved, &p.Lists, &p.Responses, &p.Waiting, &p.Watchers,
		&p.Peers}
}

// PerConnection is the part of Requests that the arriving requests of one connection may have.
func (p *Pools) PerConnection() int64 { return p.Requests.Size / 4 }

// CanLend reports whether a request of a proxy may take n bytes of Unreserved instead of waiting.
// A quarter stays free for new streams. Requests that have arrived and wait count, too.
func (p *Pools) CanLend(n int64) bool {
	n += p.Unreserved.Stats().Bytes
	p.Requests.mu.Lock()
	defer p.Requests.mu.Unlock()
	return n+p.Requests.arrivedBytes <= p.Unreserved.Size-p.Unreserved.Size/4
}
