package audit

import (
	"encoding/base64"
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/endings"
)

const (
	maxRecent      = 65_536   // writes that the log remembers
	maxRecentBytes = 16 << 20 // their size in memory, roughly
	perWrite       = 200
	perKey         = 112 // without the texts
)

// recent remembers the latest successful writes of the v3 API, so that the history of a key can
// name who has changed it.
type recent struct {
	mu     sync.Mutex
	writes []written // in the order of their revisions; the first one is writes[from]
	from   int
	bytes  int
}

type written struct {
	Author
	keys []key // nil for a revoke, whose request names none
}

// Author is who has made a change.
type Author struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time"`
	User     string    `json:"user"`
	From     string    `json:"from"`
	Reason   string    `json:"reason"`
	// Cause is set if it is certain that the author has deleted keys.
	Cause endings.Cause `json:"cause,omitempty"`
}

func (w *written) size() int {
	n := perWrite + len(w.Reason)
	for _, k := range w.keys {
		n += perKey + len(k.Key) + len(k.Key64) + len(k.End) + len(k.End64)
	}
	return n
}

// writtenBy returns the write of a call, if it has made one.
func writtenBy(rec *Record, now time.Time) (written, bool) {
	if rec.API != "v3" || rec.Revision == 0 || rec.Code != "OK" {
		return written{}, false
	}
	w := written{Author: Author{Revision: rec.Revision, Time: now, User: rec.User, From: rec.From,
		Reason: short(rec.Reason, maxReason)}}
	for _, k := range rec.keys {
		other := rec.Succeeded != nil && k.Branch != "" && *rec.Succeeded != (k.Branch == "success")
		if (k.Op == "put" || k.Op == "delete") && !other {
			w.keys = append(w.keys, k)
		}
	}
	switch {
	case !rec.Deleted:
	case rec.Method == pb.Lease_LeaseRevoke_FullMethodName:
		w.Cause = endings.Revoked
	default:
		w.Cause = endings.Deleted
	}
	return w, len(w.keys) > 0 || w.Cause == endings.Revoked
}

func (r *recent) add(rec *Record, now time.Time) {
	w, ok := writtenBy(rec, now)
	if !ok {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writes = slices.Insert(r.writes, r.find(w.Revision+1), w) // near the end
	r.bytes += w.size()
	r.trim()
}

// find returns the index of the first write from a revision on. The caller holds the mutex.
func (r *recent) find(revision int64) int {
	kept := r.writes[r.from:]
	return r.from + sort.Search(len(kept), func(i int) bool { return kept[i].Revision >= revision })
}

// trim forgets the oldest writes. The caller holds the mutex.
func (r *recent) trim() {
	for len(r.writes)-r.from > maxRecent || r.bytes > maxRecentBytes && len(r.writes)-r.from > 1 {
		r.bytes -= r.writes[r.from].size()
		r.writes[r.from] = written{}
		r.from++
	}
	if r.from > len(r.writes)/2 && r.from > 1024 {
		r.writes = append(make([]written, 0, len(r.writes)), r.writes[r.from:]...)
		r.from = 0
	}
}

// Authors returns who has changed a key at some revisions, as far as this member has answered the
// calls and remembers them. deleted says for each revision whether it deleted the key. A revoke
// counts for each key.
func (l *Log) Authors(k string, deleted map[int64]bool) (out []Author) {
	l.recall()
	span := newKey("", "", string(cut([]byte(k))), "", len(k), 0).span()
	l.recent.mu.Lock()
	defer l.recent.mu.Unlock()
	for _, revision := range slices.Sorted(maps.Keys(deleted)) {
		gone := deleted[revision]
		fits := func(x key) bool { return gone == (x.Op == "delete") && x.span().Overlaps(span) }
		for _, w := range l.recent.writes[l.recent.find(revision):l.recent.find(revision+1)] {
			if (gone && w.Cause == endings.Revoked) || slices.ContainsFunc(w.keys, fits) {
				out = append(out, w.Author)
			}
		}
	}
	return out
}

func plain(text, coded string) string {
	if coded == "" {
		return text
	}
	b, _ := base64.StdEncoding.DecodeString(coded) // written by tell
	return string(b)
}
