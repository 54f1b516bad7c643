package v3

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Each renewal needs a round to the quorum. In a registry, each instance renews one lease on its
// own stream, so no stream has a batch. A client that renews on time can spare a moment, and in
// that moment the renewals of other streams come. docs/decisions/0008 has the bounds.

const (
	// A periodic renewal may take one part in patiencePart of its TTL, with its round. For a TTL of
	// 10 s, etcd's client then still sends the next one after 3.5 s.
	patiencePart = 64
	maxPatience  = 250 * time.Millisecond
	// maxRemembered bounds the leases whose last renewal a stream remembers.
	maxRemembered = 16
)

// renewalPatience returns how long a renewal may take for the sake of others. age is the time since
// the last renewal of the lease on this stream has come.
func renewalPatience(ttl, age time.Duration) time.Duration {
	patience := min(ttl/patiencePart, maxPatience)
	switch {
	case age < ttl/8:
		return 0 // the client may wait for each response before its next step
	case age+patience >= ttl/2:
		return 0 // it is late, and the leader closes a lease after half of its TTL
	}
	return patience
}

// pastRenewals has the last successful renewal of some leases of one stream.
type pastRenewals map[int64]pastRenewal

type pastRenewal struct {
	asked time.Time
	ttl   time.Duration
	term  uint64 // that was applied here when the renewal came
}

// patience is 0 for the first renewal of a lease, and so for each single one.
//
// It is also 0 for the first renewal in a term. An election closes each lease, and the renewal of a
// closed lease needs the log. In a shared round, open leases would wait for the disks with it.
func (p pastRenewals) patience(id int64, term uint64) time.Duration {
	last, known := p[id]
	if !known || last.term != term {
		return 0
	}
	return renewalPatience(last.ttl, time.Since(last.asked))
}

func (p pastRenewals) note(id int64, term uint64, asked time.Time, ttlSeconds int64) {
	if _, known := p[id]; !known && len(p) == maxRemembered {
		clear(p) // most of these leases have ended, or they share rounds on their own stream
	}
	p[id] = pastRenewal{asked, time.Duration(ttlSeconds) * time.Second, term}
}

// renewalPacer joins the periodic renewals of all streams of a member. It spaces their rounds, so a
// renewal after a quiet time does not wait.
type renewalPacer struct {
	mu        sync.Mutex
	open      *sharedRound // it takes more leases; nil if there is none
	lastBegin time.Time
	lastTook  time.Duration
}

// sharedRound is one request to the leader. renewalPacer.mu guards ids and due.
type sharedRound struct {
	ids   []int64
	due   time.Time
	timer *time.Timer // begins the round

	done chan struct{} // closed when ttls and err are set
	ttls []int64
	err  error
}

// renew is Leases.Renew for one lease. A token from hurry begins its round at once.
func (p *renewalPacer) renew(ctx context.Context, leases Leases, id int64, patience time.Duration,
	hurry <-chan struct{}) (ttlSeconds []int64, _ error) {
	round, at := p.join(leases, id, patience)
	for {
		select {
		case <-round.done:
			if round.err != nil {
				return nil, round.err
			}
			return round.ttls[at : at+1], nil
		case <-hurry:
			p.mu.Lock()
			p.advance(round, time.Now())
			p.mu.Unlock()
		case <-ctx.Done():
			return nil, status.FromContextError(ctx.Err()).Err()
		}
	}
}

// join adds a lease to the next round, and returns its position there.
func (p *renewalPacer) join(leases Leases, id int64, patience time.Duration) (*sharedRound, int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	// Far members and slow disks use up the patience themselves.
	due := p.lastBegin.Add(patience - p.lastTook)
	round := p.open
	if round == nil {
		round = &sharedRound{due: due, done: make(chan struct{})}
		round.timer = time.AfterFunc(time.Until(due), func() { p.run(leases, round) })
		p.open = round
	}

	round.ids = append(round.ids, id)
	p.advance(round, due)
	if len(round.ids) == wire.MaxRenewals {
		p.advance(round, time.Now())
		p.open = nil
	}
	return round, len(round.ids) - 1
}

// advance lets a round begin at the latest at the given time. The caller holds p.mu.
func (p *renewalPacer) advance(round *sharedRound, due time.Time) {
	if due.Before(round.due) && round.timer.Stop() {
		round.due = due
		round.timer.Reset(time.Until(due))
	}
}

func (p *renewalPacer) run(leases Leases, round *sharedRound) {
	defer close(round.done)
	began := time.Now()
	p.mu.Lock()
	if p.open == round {
		p.open = nil
	}
	p.lastBegin = began
	p.mu.Unlock()

	// No caller may cancel it for the others. It waits no longer than a request may.
	round.ttls, round.err = leases.Renew(context.Background(), round.ids)

	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastTook = time.Since(began)
}
