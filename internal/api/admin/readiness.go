package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
)

const (
	// clientsWaitWithin is how long clients wait for a member that has just started. After that
	// they get an error with the reason, so that they can try another member.
	clientsWaitWithin = 5 * time.Second
	// logReasonEvery is the time between two log lines about what a member waits for.
	logReasonEvery = 5 * time.Second
	// prepareEvery is the time between two calls of Readiness.Prepare.
	prepareEvery = time.Second
)

// ErrRemoved is the error of Wait for a member that is no longer in its cluster.
var ErrRemoved = errors.New("the member has been permanently removed from the cluster")

// Starting is a member that starts.
type Starting interface {
	View() *machine.View
	MemberID() cluster.ID
	Leader() cluster.ID
	// Ready returns a channel that is closed when the member can serve its clients.
	Ready() <-chan struct{}
	// Departed returns a channel that is closed when the member was removed from its cluster.
	Departed() <-chan struct{}
}

// Connections are the connections to other members.
type Connections interface {
	// ActiveSince returns since when a member can be reached, and false if it cannot.
	ActiveSince(id cluster.ID) (time.Time, bool)
}

// Readiness knows whether a member serves its clients yet. A member cannot do that before it has
// heard of a leader.
type Readiness struct {
	// Prepare, if it is set before Wait, has to succeed before the member serves. Wait calls it
	// when the member has a quorum, and again after each error.
	Prepare    func(context.Context) error
	unprepared atomic.Pointer[string] // its last error

	member Starting
	peers  Connections
	first  []cluster.Member
	ready  atomic.Bool
	over   chan struct{} // closed when clients need not wait any longer
	once   sync.Once
}

// NewReadiness returns the readiness of a member. first are the members that its options name. They
// count until the log has members.
func NewReadiness(m Starting, peers Connections, first []cluster.Member) *Readiness {
	return &Readiness{member: m, peers: peers, first: first, over: make(chan struct{})}
}

// WaitIsOver returns a channel that is closed when clients need not wait any longer: the member is
// ready, or it takes too long.
func (r *Readiness) WaitIsOver() <-chan struct{} { return r.over }

func (r *Readiness) endWait() { r.once.Do(func() { close(r.over) }) }

// Wait waits until the member is ready. Meanwhile it logs what the member waits for.
func (r *Readiness) Wait(ctx context.Context, log *slog.Logger) error {
	limit := time.AfterFunc(clientsWaitWithin, r.endWait)
	defer limit.Stop()
	defer r.endWait()
	t := time.NewTicker(logReasonEvery)
	defer t.Stop()
	var again <-chan time.Time
	for ready := r.member.Ready(); ; {
		select {
		case <-ready:
			if r.prepare(ctx) {
				r.ready.Store(true)
				return nil
			}
			ready, again = nil, time.After(prepareEvery)
		case <-again:
			ready = r.member.Ready()
		case <-r.member.Departed():
			return ErrRemoved
		case <-ctx.Done():
			return ctx.Err()
		case <-t.C:
			log.Warn("this member does not serve clients yet", "reason", r.Reason())
		}
	}
}

func (r *Readiness) prepare(ctx context.Context) bool {
	if r.Prepare == nil {
		return true
	}
	err := r.Prepare(ctx)
	if err != nil {
		r.unprepared.Store(new(err.Error()))
	}
	return err == nil
}

// Reason returns why the member does not serve its clients yet, "" if it does.
func (r *Readiness) Reason() string {
	if r.ready.Load() {
		return ""
	}
	members := r.member.View().Cluster.Members()
	if len(members) == 0 {
		members = r.first
	}
	voters, reached := 0, 0
	var missing []string
	for _, m := range members {
		if m.IsLearner {
			continue
		}
		voters++
		if _, connected := r.peers.ActiveSince(m.ID); connected || m.ID == r.member.MemberID() {
			reached++
			continue
		}
		missing = append(missing, fmt.Sprintf("%s at %s", nameOf(m), strings.Join(m.PeerURLs, " ")))
	}
	switch need := voters/2 + 1 - reached; {
	case need > 0:
		return fmt.Sprintf("waiting for %d more of %d members: cannot reach %s",
			need, voters, strings.Join(missing, ", "))
	case r.member.Leader() == 0:
		return "waiting for the members to elect a leader"
	case r.unprepared.Load() != nil:
		return *r.unprepared.Load()
	}
	return "waiting for the leader's answer"
}

func nameOf(m cluster.Member) string {
	if m.Name != "" {
		return m.Name
	}
	return "member " + m.ID.String()
}

// Guard answers the requests that come before the member is ready. Pages about the process itself
// are always served.
func (r *Readiness) Guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		reason := r.Reason()
		switch path := q.URL.Path; {
		case reason == "" || aboutProcess(path):
			next.ServeHTTP(w, q)
		case path == "/health":
			b, err := json.Marshal(condition{Health: "false", Reason: reason})
			if err != nil {
				b = []byte(reason)
			}
			notReady(w, string(b))
		case path == "/readyz" || strings.HasPrefix(path, "/readyz/"):
			notReady(w, "[-]ready failed: "+reason)
		default:
			select {
			case <-r.over:
			case <-q.Context().Done():
				return
			}
			if reason = r.Reason(); reason != "" {
				notReady(w, "this member does not serve clients yet: "+reason)
				return
			}
			next.ServeHTTP(w, q)
		}
	})
}

// aboutProcess reports whether a page is useful while the member waits for others.
func aboutProcess(path string) bool {
	return path == "/version" || path == "/metrics" || path == doctor.Path ||
		strings.HasPrefix(path, "/livez") || strings.HasPrefix(path, "/debug/")
}

func notReady(w http.ResponseWriter, text string) {
	w.Header().Set("Retry-After", "1")
	http.Error(w, text, http.StatusServiceUnavailable)
}
