// Package inspect serves the Inspect service: what a member knows about its cluster, its keys and
// its clients. The web console and "cairn top" use it. It must not change anything, or keep a
// writer waiting. Its messages are in api/inspect.
//
// Each call reads one view of the state, without waiting for other members, so that it also works
// while the cluster has no leader. A caller sees only the keys that it may read. What other members
// know is asked over the peer port.
package inspect

import (
	"context"
	"net/http"
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/access/audit"
	"github.com/cairn-kv/cairn/internal/api/programs"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/latency"
	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Member is the member that answers.
type Member interface {
	access.State
	MemberID() cluster.ID
	ClusterID() cluster.ID
	Hub() *watch.Hub
}

// Config has the parts of a member that the service needs.
type Config struct {
	Member Member
	Access *access.GRPC
	// ShowsV2Key is that of access.HTTP.
	ShowsV2Key func(who auth.Identity, key string) bool
	// Allow counts a call for the limits of operations per second.
	Allow func(ctx context.Context, count func(*access.Cost)) error
	// Report returns the report of this member.
	Report func() *survey.Report
	// Others sends a request to the peer port of another member.
	Others func(*http.Request) (*http.Response, error)
	// Left tells how long leases have left, if this member leads.
	Left   func(ids []int64) []time.Duration
	Owners *access.Owners // of leases; nil if none are kept
	Audit  *audit.Log     // nil without an audit log
	// Samples are the reads and writes of the last minute; nil if none are kept.
	Samples *access.Samples
	// Latencies and Size, the bytes of the database, are what the timeline records.
	Latencies latency.Set
	Size      func() int64
	// Certificates are those of the clients; nil if none are kept.
	Certificates *ClientCertificates
	// Verdict says whether this member can serve; nil if it always can.
	Verdict func() wire.Verdict
	// Memory is that of the whole member.
	Memory memory.Limit
	// Name and Color of the cluster are for people.
	Name  string
	Color string
	// Past has the times and the old changes; nil if none are kept.
	Past *archive.Local
	// CanEdit says whether the console may offer changes.
	CanEdit bool
}

// Server answers the calls of the service, and the questions of other members.
type Server struct {
	inspectpb.UnimplementedInspectServer
	inspectpb.UnimplementedCoordinationServer
	inspectpb.UnimplementedPastServer
	cfg      Config
	member   Member
	latest   latest
	feed     feed
	growth   growth
	counted  counted
	past     past
	timeline timeline
	charted  latestTimelines
	programs *programs.Tracker
	searches chan struct{} // has an element for each running search
	auditing chan struct{} // has an element while the audit log is read
}

// New makes a server.
func New(cfg Config) *Server {
	return &Server{cfg: cfg, member: cfg.Member, searches: make(chan struct{}, maxSearches),
		auditing: make(chan struct{}, 1), programs: newTracker(&cfg)}
}

// Run notes what the service tells about the past. It returns when stop is closed.
func (s *Server) Run(stop <-chan struct{}) {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	var ended, measured time.Time
	for {
		now, current := time.Now(), s.current()
		v := s.member.View()
		seen := stateOf(v, s.member.Leader())
		seen.behind, seen.leads = !current, seen.leader == s.member.MemberID()
		s.past.compare(seen, now)
		s.timeline.note(now, &s.cfg)
		if current && now.Sub(measured) >= time.Minute {
			s.growth.add(measure(v.KV, now))
			measured = now
		}
		if now.Sub(ended) >= time.Minute {
			if !ended.IsZero() {
				s.past.endMinute(now, s.cfg.Report())
				s.cfg.Owners.ForgetEnded(s.member)
			}
			ended = now
		}
		select {
		case <-stop:
			return
		case <-t.C:
		}
		if s.cfg.Samples != nil {
			reads, writes := s.cfg.Samples.Tick()
			s.past.reads += reads
			s.past.writes += writes
		}
	}
}

// rangeOf returns the range that a request asks for. Without a key it is the whole keyspace.
func rangeOf(key, end []byte) wire.Range {
	if len(key) == 0 && len(end) == 0 {
		return wire.Range{}
	}
	return wire.ParseRange(key, end)
}

// readable returns the part of a range that the caller may read. It returns an error if there is
// none.
func (s *Server) readable(ctx context.Context, r wire.Range) (*keyspace, error) {
	k, err := s.permitted(ctx, r)
	if err == nil {
		err = s.cfg.Allow(ctx, func(c *access.Cost) { c.Read(r) })
	}
	if err != nil {
		return nil, err
	}
	return k, nil
}

func (s *Server) permitted(ctx context.Context, r wire.Range) (k *keyspace, err error) {
	for k == nil && err == nil {
		v := s.member.View()
		if !s.cfg.Access.KeyRules(v).Enabled {
			return newKeyspace(v, []wire.Range{{}}, r), nil
		}
		// The keys and the permissions come from the same view.
		err = s.cfg.Access.Authorize(ctx, func(v *machine.View, id auth.Identity) error {
			all, err := v.Auth.Ranges(id, false)
			if err != nil {
				return err
			}
			if k = newKeyspace(v, all, r); len(k.parts) == 0 {
				return wire.ErrPermissionDenied
			}
			return nil
		})
	}
	return k, err
}

// caller returns who calls, and whether the caller has the role root or authentication is off.
func (s *Server) caller(ctx context.Context) (id auth.Identity, root bool, err error) {
	id, err = s.cfg.Access.Identify(ctx)
	return id, err == nil && s.member.View().Auth.Admin(id) == nil, err
}

// atMost returns the limit of a request: a default if the request has none, and never more than
// most.
func atMost(asked int32, usual, most int) int {
	if asked <= 0 {
		return usual
	}
	return min(int(asked), most)
}

// first returns up to n elements.
func first[T any](all []T, n int) []T { return all[:max(0, min(n, len(all)))] }

func seconds(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.Unix()
}
