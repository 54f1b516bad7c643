// Package renewers remembers which simple tokens renew which leases. Such a token may go on with
// these renewals, and do nothing else, at a member that has forgotten it. Some clients never log in
// again for a renewal. docs/decisions/leases.md#a-renewer-outlives-a-restart has the reasons.
package renewers

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// tokensOfLease bounds the renewers of one lease. A further one replaces the oldest.
const tokensOfLease = 4

// Table has the renewers that this member has seen or heard of: at most wire.MaxRenewers, and as
// many that wait for their announcement. Note and User accept a nil Table.
type Table struct {
	mu      sync.Mutex
	leases  map[int64][]entry // the oldest first
	tokens  map[wire.Digest]holder
	size    int
	waiting map[wire.Renewer]struct{}
	unsaved bool
	rights  rights
	epoch   int  // counts the requests to announce all renewers again, from 1
	missed  bool // this member may have missed announcements, and has not asked for them
}

type entry struct {
	token     wire.Digest
	announced int // in this epoch
}

type holder struct {
	rights wire.Digest
	leases int
}

// New returns an empty table.
func New() *Table {
	return &Table{leases: map[int64][]entry{}, tokens: map[wire.Digest]holder{},
		waiting: map[wire.Renewer]struct{}{}, epoch: 1}
}

// Note tells that a user has renewed a lease with a token. The caller has checked both against v.
func (t *Table) Note(v *machine.View, user string, token wire.Digest, lease int64) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	rights, ok := t.rightsIn(v.Auth).ofUser[user]
	r := wire.Renewer{Lease: lease, Token: token, Rights: rights}
	if ok && !t.isAnnounced(r) && len(t.waiting) < wire.MaxRenewers {
		t.waiting[r] = struct{}{}
	}
}

// User returns the user of a token that renews leases, if the user still has the same password and
// permissions.
func (t *Table) User(v *auth.View, token wire.Digest) (name string, ok bool) {
	if t == nil {
		return "", false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	h, ok := t.tokens[token]
	if ok {
		name, ok = t.rightsIn(v).users[h.rights]
	}
	return name, ok
}

// Renews reports whether a token is a renewer of a lease.
func (t *Table) Renews(token wire.Digest, lease int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.find(token, lease) != nil
}

// Announced takes the text of an announcement in the log. An empty list asks for all renewers
// again. It ignores an unknown version.
func (t *Table) Announced(text string) {
	all, err := wire.ParseRenewers(text)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil && len(all) == 0 {
		t.epoch++
	}
	for _, r := range all {
		if e := t.add(r); e != nil {
			e.announced = t.epoch
		}
	}
}

// Missed tells that this member may have missed announcements. No snapshot has them.
func (t *Table) Missed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.missed = true
}

// takeMissed reports whether Missed was called since the last time.
func (t *Table) takeMissed() (missed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	missed, t.missed = t.missed, false
	return missed
}

// restore adds the renewers of the member's last run. What the table has heard since is newer.
func (t *Table) restore(saved []wire.Renewer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range saved {
		h, known := t.tokens[r.Token]
		if (!known || h.rights == r.Rights) && len(t.leases[r.Lease]) < tokensOfLease {
			t.add(r)
		}
	}
}

// takeWaiting adds the renewers that Note has found, and returns those to announce. It leaves out a
// lease that has ended meanwhile, as that of a short lock has.
func (t *Table) takeWaiting(v *machine.View) (news []wire.Renewer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.waiting) == 0 {
		return nil
	}
	for r := range t.waiting {
		if t.holds(v, r) && !t.isAnnounced(r) && t.add(r) != nil {
			news = append(news, r)
		}
	}
	t.waiting = map[wire.Renewer]struct{}{} // a map does not shrink by itself
	return news
}

// sweep removes the renewers that have ended, and returns the number of the others. It gets the
// view under the lock, so that the view has the lease of each announcement.
func (t *Table) sweep(view func() *machine.View) (left int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	v, before := view(), t.size
	for lease, entries := range t.leases {
		entries = slices.DeleteFunc(entries, func(e entry) bool {
			r := wire.Renewer{Lease: lease, Token: e.token, Rights: t.tokens[e.token].rights}
			ended := !t.holds(v, r)
			if ended {
				t.release(e.token)
			}
			return ended
		})
		t.leases[lease] = entries
		if len(entries) == 0 {
			delete(t.leases, lease)
		}
	}
	if t.size < before/2 {
		t.leases, t.tokens = maps.Collect(maps.All(t.leases)), maps.Collect(maps.All(t.tokens))
	}
	return t.size
}

// takeUnsaved returns all renewers, if they have changed since the last call or if again is set.
func (t *Table) takeUnsaved(again bool) (all []wire.Renewer, changed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.unsaved && !again {
		return nil, false
	}
	t.unsaved = false
	for lease, entries := range t.leases {
		for _, e := range entries {
			all = append(all,
				wire.Renewer{Lease: lease, Token: e.token, Rights: t.tokens[e.token].rights})
		}
	}
	slices.SortStableFunc(all, func(a, b wire.Renewer) int { return cmp.Compare(a.Lease, b.Lease) })
	return all, true
}

// The caller of the following methods holds the lock.

func (t *Table) rightsIn(v *auth.View) *rights {
	if t.rights.view != v {
		t.rights = rightsIn(v)
	}
	return &t.rights
}

func (t *Table) holds(v *machine.View, r wire.Renewer) bool {
	if _, unchanged := t.rightsIn(v.Auth).users[r.Rights]; !unchanged {
		return false
	}
	_, lives := v.Leases.Get(r.Lease)
	return lives
}

func (t *Table) find(token wire.Digest, lease int64) *entry {
	entries := t.leases[lease]
	if i := slices.IndexFunc(entries, func(e entry) bool { return e.token == token }); i >= 0 {
		return &entries[i]
	}
	return nil
}

func (t *Table) isAnnounced(r wire.Renewer) bool {
	e := t.find(r.Token, r.Lease)
	return e != nil && e.announced == t.epoch && t.tokens[r.Token].rights == r.Rights
}

// add returns nil if the table is full.
func (t *Table) add(r wire.Renewer) *entry {
	if t.find(r.Token, r.Lease) == nil {
		entries := t.leases[r.Lease]
		switch {
		case len(entries) == tokensOfLease:
			t.release(entries[0].token)
			entries = slices.Delete(entries, 0, 1)
		case t.size == wire.MaxRenewers:
			return nil
		}
		t.leases[r.Lease] = append(entries, entry{token: r.Token})
		t.tokens[r.Token] = holder{r.Rights, t.tokens[r.Token].leases + 1}
		t.size++
		t.unsaved = true
	}
	if h := t.tokens[r.Token]; h.rights != r.Rights {
		t.tokens[r.Token] = holder{r.Rights, h.leases}
		t.unsaved = true
	}
	return t.find(r.Token, r.Lease)
}

// release counts that a token has one lease less.
func (t *Table) release(token wire.Digest) {
	h := t.tokens[token]
	t.tokens[token] = holder{h.rights, h.leases - 1}
	if h.leases == 1 {
		delete(t.tokens, token)
	}
	t.size--
	t.unsaved = true
}
