package inspect

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// ratesQuestion asks a member how often its clients use the rows of a tree.
var ratesQuestion = question[ratesOf, rates]{
	name: "rates",
	answer: func(s *Server, _ context.Context, q *ratesOf) (*rates, error) {
		return s.counted.of(q, s.rates)
	},
}

const (
	keepRates = time.Second
	mostRates = 64 // answers that are kept
)

// counted keeps the latest answers to questions for rates. So many open pages with the same view
// cost as much as one. It counts for one question at a time.
type counted struct {
	mu      sync.Mutex
	answers map[[sha256.Size]byte]countedRates // by the hash of the question
}

type countedRates struct {
	*rates
	made time.Time
}

func (c *counted) of(q *ratesOf, count func(*ratesOf) *rates) (*rates, error) {
	text, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	key := sha256.Sum256(text)
	c.mu.Lock()
	defer c.mu.Unlock()
	if a, ok := c.answers[key]; ok && time.Since(a.made) < keepRates {
		return a.rates, nil
	}
	if c.answers == nil || len(c.answers) >= mostRates {
		c.answers = map[[sha256.Size]byte]countedRates{}
	}
	a := countedRates{count(q), time.Now()}
	c.answers[key] = a
	return a.rates, nil
}

const (
	// maxWatched bounds the watchers that are counted for the rows of a tree.
	maxWatched = 65_536
	// topUsers is the number of users that a member names for each row.
	topUsers = 3
)

type ratesOf struct {
	Prefix    []byte   `json:"prefix"`
	Separator []byte   `json:"separator"`
	Rows      [][]byte `json:"rows"` // names, sorted; the rows do not overlap
	Readable  []span   `json:"readable"`
	More      int      `json:"more"` // so many other children of the prefix are of interest, too
	// By says which of them: those that come first in this order.
	By inspectpb.Order `json:"by,omitzero"`
}

type rates struct {
	Seconds float64 `json:"seconds"` // that the counts cover; 0 without samples
	Total   usage   `json:"total"`
	Rows    []usage `json:"rows"` // as in the question
	More    []usage `json:"more"`
}

// usage is how often a row was used, by the samples of one member.
type usage struct {
	Name     []byte `json:"name,omitempty"` // only in rates.More
	Reads    count  `json:"reads"`
	Writes   count  `json:"writes"`
	Watchers int64  `json:"watchers"`
	Added    added  `json:"added,omitempty"`
}

// count is the estimated number of operations.
type count struct {
	Sum      float64            `json:"sum"`
	Variance float64            `json:"variance"`
	Users    map[string]float64 `json:"users,omitempty"` // who makes most of them
}

func (c *count) add(s *access.Sample) {
	w := float64(s.Weight)
	c.Sum += w
	c.Variance += w * (w - 1) // each operation is kept with the probability 1/w
	if s.User != "" {
		if c.Users == nil {
			c.Users = map[string]float64{}
		}
		c.Users[s.User] += w
	}
}

// join adds the rate of a member that has counted for so many seconds. So c is per second.
func (c *count) join(o *count, seconds float64) {
	if seconds == 0 {
		return
	}
	c.Sum += o.Sum / seconds
	c.Variance += o.Variance / (seconds * seconds)
	for user, n := range o.Users {
		if c.Users == nil {
			c.Users = map[string]float64{}
		}
		c.Users[user] += n / seconds
	}
}

// shorten keeps the users with the most operations.
func (c *count) shorten() {
	if len(c.Users) <= topUsers {
		return
	}
	var all []float64
	for _, n := range c.Users {
		all = append(all, n)
	}
	slices.Sort(all)
	least := all[len(all)-topUsers]
	for user, n := range c.Users {
		if n < least {
			delete(c.Users, user)
		}
	}
}

// message takes a joined count. seconds is 0 if no member counts.
func (c *count) message(seconds float64) *inspectpb.Rate {
	if seconds == 0 {
		return nil
	}
	r := &inspectpb.Rate{PerSecond: c.Sum}
	if c.Sum > 0 {
		r.Error = math.Sqrt(c.Variance) / c.Sum
	}
	for user, n := range c.Users {
		if 2*n >= c.Sum && n > 0 {
			r.TopUser = max(r.TopUser, user)
		}
	}
	return r
}

// rowOf returns the position of the row that contains a key, or -1.
func (q *ratesOf) rowOf(key string) int {
	i := sort.Search(len(q.Rows), func(i int) bool { return string(q.Rows[i]) > key }) - 1
	if i < 0 {
		return -1
	}
	name := string(q.Rows[i])
	if key == name || strings.HasPrefix(key, name) && strings.HasSuffix(name, string(q.Separator)) {
		return i
	}
	return -1
}

// keysOf returns the keys of a row.
func (q *ratesOf) keysOf(row []byte) wire.Range {
	if bytes.HasSuffix(row, q.Separator) {
		return wire.Prefix(string(row))
	}
	return wire.One(string(row))
}

// firstRowFrom returns the index of the row of a key, or else of the next row.
func (q *ratesOf) firstRowFrom(key string) int {
	if i := q.rowOf(key); i >= 0 {
		return i
	}
	return sort.Search(len(q.Rows), func(i int) bool { return string(q.Rows[i]) > key })
}

// watchedRanges counts the watchers of each range that overlaps r.
func (s *Server) watchedRanges(r wire.Range) map[wire.Range]int64 {
	ranges, seen := map[wire.Range]int64{}, 0
	s.member.Hub().Watchers(r, func(i watch.Info) bool {
		ranges[i.Range]++
		seen++
		return seen < maxWatched
	})
	return ranges
}

// rates groups the samples of this member.
func (s *Server) rates(q *ratesOf) *rates {
	out := &rates{Rows: make([]usage, len(q.Rows))}
	readable := parted(q.Readable)
	prefix, separator := string(q.Prefix), string(q.Separator)
	more := map[string]*usage{}
	// use calls fn for the prefix and for the row of a key.
	use := func(key string, fn func(*usage)) {
		if !strings.HasPrefix(key, prefix) || !readable.has(key) {
			return
		}
		fn(&out.Total)
		if key == "" || key == "\x00" { // a range of all keys
			return
		}
		if i := q.rowOf(key); i >= 0 {
			fn(&out.Rows[i])
		} else if q.More > 0 {
			name, _ := childName(prefix, separator, key)
			if more[name] == nil {
				more[name] = &usage{Name: []byte(name)}
			}
			fn(more[name])
		}
	}
	if s.cfg.Samples != nil {
		out.Seconds = s.cfg.Samples.Since().Seconds()
		for _, second := range s.cfg.Samples.Reads() {
			for i := range second {
				use(second[i].Key, func(u *usage) { u.Reads.add(&second[i]) })
			}
		}
		for _, second := range s.cfg.Samples.Writes() {
			for i := range second {
				use(second[i].Key, func(u *usage) { u.addWrite(&second[i]) })
			}
		}
	}
	watched := s.watchedRanges(wire.Prefix(prefix))
	for r := range watched { // a child that is only watched gets a row, too
		use(r.Lo, func(*usage) {})
	}
	for r, n := range watched {
		count := func(u *usage, keys wire.Range) {
			if _, visible := readable.shownPart(r, keys); visible {
				u.Watchers += n
			}
		}
		count(&out.Total, wire.Prefix(prefix))
		for i := q.firstRowFrom(r.Lo); i < len(q.Rows) && r.Overlaps(q.keysOf(q.Rows[i])); i++ {
			count(&out.Rows[i], q.keysOf(q.Rows[i]))
		}
		if !strings.HasPrefix(r.Lo, prefix) {
			continue
		}
		if name, _ := childName(prefix, separator, r.Lo); more[name] != nil {
			count(more[name], q.keysOf(more[name].Name))
		}
	}
	for _, u := range more {
		out.More = append(out.More, *u)
	}
	slices.SortFunc(out.More, func(a, b usage) int {
		return cmp.Compare(b.figure(q.By), a.figure(q.By))
	})
	out.More = first(out.More, q.More)
	for _, all := range [][]usage{out.Rows, out.More, {out.Total}} {
		for i := range all {
			all[i].Reads.shorten()
			all[i].Writes.shorten()
			all[i].Added.shorten()
		}
	}
	return out
}

func (u *usage) addWrite(s *access.Sample) {
	u.Writes.add(s)
	u.Added.add(s.User, float64(s.Added)*float64(s.Weight))
}

// figure is how much a row is used, in the sense of an order.
func (u *usage) figure(o inspectpb.Order) float64 {
	switch o {
	case inspectpb.Order_READS:
		return u.Reads.Sum
	case inspectpb.Order_WRITES:
		return u.Writes.Sum
	case inspectpb.Order_WATCHERS:
		return float64(u.Watchers)
	}
	return u.Reads.Sum + u.Writes.Sum + float64(u.Watchers) // an older member names no order
}

// keepUser removes the names of all other users.
func (u *usage) keepUser(name string) {
	other := func(user string, _ float64) bool { return user != name }
	maps.DeleteFunc(u.Reads.Users, other)
	maps.DeleteFunc(u.Writes.Users, other)
	if u.Added.top() != name {
		u.Added = nil
	}
}

func (u *usage) join(o *usage, seconds float64) {
	u.Reads.join(&o.Reads, seconds)
	u.Writes.join(&o.Writes, seconds)
	u.Watchers += o.Watchers
	if seconds > 0 {
		for user, bytes := range o.Added {
			u.Added.add(user, bytes/seconds)
		}
	}
}

// use finds out from all members how much the rows are used. If more is above 0, it adds children
// of the prefix that are used and are not among the rows.
func (s *Server) use(ctx context.Context, t *tree, prefix string, rows []child, total *child,
	more int, by inspectpb.Order) (out []child, seconds float64, missing []string) {
	slices.SortFunc(rows, func(a, b child) int { return strings.Compare(a.name, b.name) })
	q := &ratesOf{Prefix: []byte(prefix), Separator: []byte(t.separator), More: more, By: by}
	// Samples have only the begin of a key, so they say nothing about longer rows.
	short := slices.DeleteFunc(pointers(rows), func(c *child) bool {
		return len(c.name) > access.MaxSampleKey
	})
	for _, c := range short {
		q.Rows = append(q.Rows, []byte(c.name))
	}
	for _, p := range t.parts {
		q.Readable = append(q.Readable, spanOf(p.Range))
	}
	others := map[string]*usage{}
	for _, a := range ratesQuestion.askAll(ctx, s, q) {
		if a.answer == nil || a.answer.Seconds == 0 { // without samples it knows its watchers
			missing = append(missing, nameOf(a.member))
		}
		if a.answer == nil || len(a.answer.Rows) != len(short) {
			continue
		}
		seconds = max(seconds, a.answer.Seconds)
		total.use.join(&a.answer.Total, a.answer.Seconds)
		for i, c := range short {
			c.use.join(&a.answer.Rows[i], a.answer.Seconds)
		}
		for i := range a.answer.More {
			u := &a.answer.More[i]
			if others[string(u.Name)] == nil {
				others[string(u.Name)] = &usage{}
			}
			others[string(u.Name)].join(u, a.answer.Seconds)
		}
	}
	delete(others, prefix) // a list or a watch of the whole prefix counts only for the total
	for name, u := range others {
		c := child{name: name, isKey: !strings.HasSuffix(name, t.separator), use: *u}
		c.weight = t.in(c.span())
		rows = append(rows, c)
	}
	return rows, seconds, missing
}
