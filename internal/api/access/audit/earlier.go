package audit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"
)

// earlierRuns collects the writes of earlier runs from the lines of the log, the newest first.
type earlierRuns struct {
	opened time.Time // later lines belong to this run
	// ceiling is the lowest revision of the later runs. A line above it comes from before a restore
	// or from another cluster, where revisions meant other writes.
	ceiling int64
	lowest  int64
	writes  []written
	bytes   int
}

// take reports whether older lines are of use.
func (e *earlierRuns) take(text []byte) bool {
	var l line
	if bytes.Contains(text, []byte(`"class":"read"`)) || json.Unmarshal(text, &l) != nil {
		return true
	}
	at, err := time.Parse(timeForm, l.Time)
	if err != nil || at.After(e.opened) {
		return true
	}
	if l.API == "server" && l.Method == "start" {
		e.ceiling = e.lowest
	}
	w, ok := writtenBy(&Record{API: l.API, Method: l.Method, Code: l.Code, Revision: l.Revision,
		User: l.User, From: l.From, Reason: l.Reason, Succeeded: l.Succeeded, Deleted: l.Deleted,
		keys: l.Keys}, at)
	if !ok {
		return true
	}
	if w.Revision > e.ceiling {
		return false
	}
	e.lowest = min(e.lowest, w.Revision)
	e.writes = append(e.writes, w)
	e.bytes += w.size()
	return len(e.writes) < maxRecent && e.bytes < maxRecentBytes
}

// Resume lets Authors use the lines of earlier runs. revision is that of the member when it has
// caught up after its start.
func (l *Log) Resume(revision int64) { l.resumed.Store(revision) }

// recall reads the files at the first question, so that a start does not wait for them.
func (l *Log) recall() {
	l.recalling.Lock()
	defer l.recalling.Unlock()
	revision := l.resumed.Load()
	if revision == 0 || l.cfg.NoAuthors {
		return
	}
	e := &earlierRuns{opened: l.opened, ceiling: revision, lowest: revision}
	r := &reader{ctx: context.Background(), left: maxRead}
	r.take = func(text []byte) { r.done = !e.take(text) }
	if err := l.readBackwards(r); err != nil {
		l.cfg.Logger.Warn("cannot read the users of earlier writes from the audit log",
			"error", err.Error())
	}
	l.resumed.Store(0)
	l.recent.mu.Lock()
	defer l.recent.mu.Unlock()
	l.recent.writes, l.recent.from = append(e.writes, l.recent.writes[l.recent.from:]...), 0
	slices.SortStableFunc(l.recent.writes, func(a, b written) int {
		return cmp.Compare(a.Revision, b.Revision)
	})
	l.recent.bytes += e.bytes
	l.recent.trim()
}
