package inspect

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/survey"
)

const (
	seriesLength   = 60  // minutes
	mostHappenings = 100 // of one member, and in one answer
	// mostCompactions keeps frequent compactions from pushing elections and alarms out.
	mostCompactions = 20
)

// minute has the figures of one minute.
type minute struct {
	Writes  float64 `json:"writes"` // a second
	Reads   float64 `json:"reads"`  // a second
	SyncP99 float64 `json:"syncP99Seconds"`
	Size    float64 `json:"sizeBytes"`
}

// happening is an event in the life of the cluster, as one member has seen it.
type happening struct {
	Time   time.Time         `json:"time"`
	Code   string            `json:"code"`
	What   string            `json:"what"`
	Values map[string]string `json:"values,omitempty"`
}

// subject is what the event is about. It is the same for all members that see it.
func (h *happening) subject() string {
	for _, name := range []string{"term", "to", "from", "revision", "member", "alarm"} {
		if v := h.Values[name]; v != "" {
			return v
		}
	}
	return ""
}

// past is what this member remembers of the last hour. A restart begins anew.
type past struct {
	mu         sync.Mutex
	minutes    []minute // the newest last
	end        time.Time
	happenings []happening

	// Only the goroutine of Run uses these fields.
	reads  uint64 // in this minute
	writes uint64 // in this minute
	seen   *state
}

// state is what the next look is compared with.
type state struct {
	leader    cluster.ID
	term      uint64
	compacted int64
	members   map[cluster.ID]cluster.Member
	alarms    []string
	auth      bool
	behind    bool // the member may lack old entries
	leads     bool
}

func stateOf(v *machine.View, leader cluster.ID) *state {
	s := &state{leader: leader, compacted: v.KV.CompactRev(), auth: v.Auth.Enabled,
		term: v.Term, members: map[cluster.ID]cluster.Member{}}
	for _, m := range v.Cluster.Members() {
		s.members[m.ID] = m
	}
	for _, a := range v.Alarms {
		s.alarms = append(s.alarms, survey.Alarm(a.Type.String(), a.Member.String()))
	}
	return s
}

func (p *past) happened(now time.Time, code, what string, values map[string]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.happenings = append(p.happenings, happening{now, code, what, values})
	for i, n := len(p.happenings)-1, 0; i >= 0; i-- {
		if p.happenings[i].Code != "compaction" {
			continue
		}
		if n++; n > mostCompactions {
			p.happenings = slices.Delete(p.happenings, i, i+1)
		}
	}
	if len(p.happenings) > mostHappenings {
		p.happenings = slices.Clone(p.happenings[1:])
	}
}

// compare notes what has changed since the last look.
func (p *past) compare(s *state, now time.Time) {
	old := p.seen
	p.seen = s
	if old == nil {
		p.happened(now, "start", "has started", nil)
		return
	}
	name := func(id cluster.ID) string {
		for _, of := range []*state{s, old} {
			if m, ok := of.members[id]; ok {
				return nameOf(m)
			}
		}
		return id.String()
	}
	switch {
	case s.leader == old.leader:
	case s.leader == 0:
		p.happened(now, "no-leader", "has lost the leader "+name(old.leader),
			map[string]string{"from": name(old.leader)})
	case old.leader == 0:
		p.happened(now, "leader", name(s.leader)+" leads", map[string]string{"to": name(s.leader)})
	default:
		p.happened(now, "leader",
			fmt.Sprintf("the leader is %s, and was %s", name(s.leader), name(old.leader)),
			map[string]string{"to": name(s.leader), "from": name(old.leader)})
	}
	// A member also finds a leader without an election, and a leader can be elected again.
	if s.leader == 0 {
		s.term = old.term // until the winner is known
	} else if s.term > old.term {
		p.happened(now, "election", name(s.leader)+" was elected",
			map[string]string{"term": fmt.Sprint(s.term), "to": name(s.leader)})
	}
	if old.behind && !s.leads {
		return // the other changes may be old, and the leader has their times
	}
	if s.compacted > old.compacted {
		p.happened(now, "compaction", fmt.Sprintf("the history below revision %d was removed", s.compacted),
			map[string]string{"revision": fmt.Sprint(s.compacted)})
	}
	if s.auth != old.auth {
		p.happened(now, map[bool]string{true: "auth-on", false: "auth-off"}[s.auth],
			map[bool]string{true: "authentication is on", false: "authentication is off"}[s.auth], nil)
	}
	p.compareMembers(old, s, name, now)
	for _, x := range []struct {
		code  string
		text  string
		now   []string
		other []string
	}{{"alarm", "alarm ", s.alarms, old.alarms}, {"alarm-ended", "ended: alarm ", old.alarms,
		s.alarms}} {
		for _, a := range x.now {
			if !slices.Contains(x.other, a) {
				p.happened(now, x.code, x.text+a, map[string]string{"alarm": a})
			}
		}
	}
}

func (p *past) compareMembers(old, s *state, name func(cluster.ID) string, now time.Time) {
	tell := func(code, what string, id cluster.ID) {
		p.happened(now, code, name(id)+what, map[string]string{"member": name(id)})
	}
	for id, m := range s.members {
		switch was, ok := old.members[id]; {
		case !ok:
			tell("member-added", " was added", id)
		case was.IsLearner && !m.IsLearner:
			tell("member-promoted", " has a vote now", id)
		}
	}
	for id := range old.members {
		if _, ok := s.members[id]; !ok {
			tell("member-removed", " was removed", id)
		}
	}
}

// endMinute adds the figures of a minute.
func (p *past) endMinute(now time.Time, r *survey.Report) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.minutes = append(p.minutes, minute{float64(p.writes) / 60, float64(p.reads) / 60, r.Sync.P99,
		float64(r.Size)})
	if len(p.minutes) > seriesLength {
		p.minutes = slices.Clone(p.minutes[1:])
	}
	p.end, p.reads, p.writes = now, 0, 0
}

// history is the part of a member's report that tells of the past.
type history struct {
	Minutes    []minute    `json:"minutes"`
	End        time.Time   `json:"end"`
	Happenings []happening `json:"happenings"`
}

func (p *past) tell() history {
	p.mu.Lock()
	defer p.mu.Unlock()
	return history{slices.Clone(p.minutes), p.end, slices.Clone(p.happenings)}
}

// sameWithin is how far apart members notice the same event.
const sameWithin = 15 * time.Second

// told is a happening and the member that has seen it.
type told struct {
	happening
	member string
}

// merge returns the happenings of all members, the newest first. What several members have seen
// appears once.
func merge(all []told) []told {
	slices.SortStableFunc(all, func(a, b told) int { return a.Time.Compare(b.Time) })
	var out []told
	for _, h := range all {
		same := h.Code != "start" && slices.ContainsFunc(out, func(o told) bool {
			return o.Code == h.Code && o.subject() == h.subject() &&
				(h.Time.Sub(o.Time) < sameWithin || h.Code == "election") &&
				o.member != h.member
		})
		if !same {
			out = append(out, h)
		}
	}
	slices.Reverse(out)
	return first(out, mostHappenings)
}

// seriesOf returns one figure of all minutes.
func seriesOf(minutes []minute, pick func(*minute) float64) (out []float64) {
	for i := range minutes {
		out = append(out, pick(&minutes[i]))
	}
	return out
}

// separator divides the levels of keys for everything that is measured without a question.
const separator = '/'

// childName returns the child of a prefix that contains a key.
func childName(prefix, separator, key string) (name string, isKey bool) {
	if i := strings.Index(key[len(prefix):], separator); i >= 0 {
		return key[:len(prefix)+i+len(separator)], false
	}
	return key, true
}
