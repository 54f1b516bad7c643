package inspect

import (
	"cmp"
	"context"
	"runtime"
	"slices"

	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	usualGroups      = 100
	mostGroups       = 500
	mostParticipants = 1000    // of one group
	groupsPageBytes  = 2 << 20 // after which a response gets no further participant
	participantBytes = 256     // without its key
	// lookupCost is how many keys a scan passes in the time that it takes to find one.
	lookupCost = 16
	yieldEvery = 4096 // keys
)

// Locks implements inspectpb.CoordinationServer.
func (s *Server) Locks(
	ctx context.Context, q *inspectpb.GroupsRequest,
) (*inspectpb.GroupsPage, error) {
	x := &groupSearch{ctx: ctx}
	return s.groups(x, lockLayout{x}, electionPurpose, q)
}

// Services implements inspectpb.CoordinationServer.
func (s *Server) Services(
	ctx context.Context, q *inspectpb.GroupsRequest,
) (*inspectpb.GroupsPage, error) {
	x := &groupSearch{ctx: ctx}
	page, err := s.groups(x, &serviceLayout{x, q.Drained || q.Report}, registryPurpose, q)
	if err != nil || !q.Report {
		return page, err
	}
	if err := s.addReport(x, page); err != nil {
		return nil, err
	}
	return page, nil
}

func (s *Server) groups(
	x *groupSearch, layout groupLayout, wanted purpose, q *inspectpb.GroupsRequest,
) (_ *inspectpb.GroupsPage, err error) {
	x.limit = atMost(q.Limit, usualGroups, mostGroups)
	if x.keyspace, err = s.readable(x.ctx, rangeOf(q.Key, q.RangeEnd)); err != nil {
		return nil, err
	}
	page := x.run(layout)
	if x.err != nil {
		return nil, x.err
	}
	s.askWitnesses(x.ctx, page, wanted, x.parts)
	var leased []*inspectpb.Participant
	var ids []int64
	for _, g := range page.Groups {
		for _, p := range g.Participants {
			if l, ok := x.view.Leases.Get(p.Lease); ok {
				p.Ttl, leased, ids = l.TTL, append(leased, p), append(ids, l.ID)
			}
		}
	}
	if len(ids) == 0 {
		return page, nil
	}
	left := s.cfg.Left(ids) // for a leader that does not answer, or does not know the question
	if a, err := leftQuestion.askLeader(x.ctx, s, &ids); err == nil && len(*a) == len(ids) {
		left = *a
	}
	var owners map[int64]string
	if _, root, _ := s.caller(x.ctx); root {
		owners = s.ownersOf(x.ctx, ids)
	}
	for i, p := range leased {
		p.Left, p.Owner = left[i].Milliseconds(), owners[p.Lease]
	}
	return page, nil
}

// groupSearch is one call. It finds the first names of groups, and then their keys.
type groupSearch struct {
	*keyspace
	ctx     context.Context
	limit   int
	names   []string // in order; at most one more than limit
	more    bool
	room    int // bytes that the response may still get
	visited int
	err     error
	reads   valueReads
	// lastService is the last name that looked like a lock, and was none.
	lastService string
}

func (x *groupSearch) run(layout groupLayout) *inspectpb.GroupsPage {
	layout.eachName(func(name string) {
		if x.wants(name) {
			i, _ := slices.BinarySearch(x.names, name)
			x.names = first(slices.Insert(x.names, i, name), x.limit+1)
		}
	})
	x.reads = valueReads{}
	page := &inspectpb.GroupsPage{Revision: x.kv.Rev()}
	x.room = groupsPageBytes
	for i, name := range x.names {
		if i == x.limit || x.room <= 0 || x.err != nil {
			x.more = true
			break
		}
		oldest, count := oldestOf(layout, name)
		g := &inspectpb.Group{Name: []byte(name), Count: count}
		for ; len(oldest) > 0 && x.room > 0; oldest = oldest[1:] {
			key, m := oldest[0].Key(), oldest[0].Meta()
			x.room -= participantBytes + len(name) + len(key)
			g.Participants = append(g.Participants, &inspectpb.Participant{Key: []byte(key),
				CreateRevision: m.CreateRevision, Lease: m.LeaseID})
		}
		layout.describe(g)
		if count > 0 || g.Drained != nil { // or else its values could not be read any more
			page.Groups = append(page.Groups, g)
		}
	}
	page.More = x.more
	return page
}

// wants reports whether a name is new, and among the first ones.
func (x *groupSearch) wants(name string) bool {
	i, known := slices.BinarySearch(x.names, name)
	return !known && i <= x.limit
}

func oldestOf(layout groupLayout, name string) (oldest []mvcc.Entry, count int64) {
	layout.each(name, func(e mvcc.Entry) {
		i, _ := slices.BinarySearchFunc(oldest, e, func(a, b mvcc.Entry) int {
			return cmp.Or(cmp.Compare(a.Meta().CreateRevision, b.Meta().CreateRevision),
				cmp.Compare(a.Key(), b.Key()))
		})
		oldest = first(slices.Insert(oldest, i, e), mostParticipants)
		count++
	})
	return oldest, count
}

// below returns the keys below name/ that the caller sees.
func (x *groupSearch) below(name string) *keyspace {
	var readable []wire.Range
	for _, p := range x.parts {
		readable = append(readable, p.Range)
	}
	return newKeyspace(x.view, readable, wire.Prefix(name+"/"))
}

// eachLeased calls fn for the keys of k that have a lease. If few keys have one, it does not visit
// the others.
func (x *groupSearch) eachLeased(k *keyspace, fn func(mvcc.Entry)) {
	visit := func(e mvcc.Entry) bool {
		if e != "" && e.LeaseID() != 0 {
			fn(e)
		}
		return x.goesOn()
	}
	leases := x.view.Leases
	lookups := k.keys/lookupCost - leases.Len()
	leases.Each(func(l lease.Lease) bool {
		lookups -= leases.CountAttached(l.ID, max(lookups, 1))
		return lookups > 0
	})
	if lookups <= 0 {
		k.each("", visit)
		return
	}
	leases.Each(func(l lease.Lease) bool {
		for key := range leases.AllKeys(l.ID) {
			if k.has(key) && !visit(k.kv.Get(key)) {
				return false
			}
		}
		return true
	})
}

// goesOn counts a key, and lets other goroutines run from time to time.
func (x *groupSearch) goesOn() bool {
	x.visited++
	if x.visited%yieldEvery == 0 {
		runtime.Gosched()
		x.err = cmp.Or(x.err, status.FromContextError(x.ctx.Err()).Err())
	}
	return x.err == nil
}
