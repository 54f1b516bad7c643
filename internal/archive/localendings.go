package archive

import (
	"bytes"
	"encoding/json"
	"io"

	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// packEndings compresses the spans, because a query for a time reads the first line, too.
func packEndings(spans endings.Spans) ([]byte, error) {
	if len(spans) == 0 {
		return nil, nil
	}
	var packed bytes.Buffer
	err := Keys{}.seal(&packed, func(w io.Writer) error { return json.NewEncoder(w).Encode(spans) })
	return packed.Bytes(), err
}

// unpackEndings returns nil for a file without endings, as release 0.9.0 writes them.
func unpackEndings(packed []byte) (spans endings.Spans) {
	text, err := Keys{}.open(packed)
	if err != nil || json.Unmarshal(text, &spans) != nil {
		return nil
	}
	return spans
}

// EndingAt returns what the files know of a revision that has deleted keys.
func (l *Local) EndingAt(revision int64) endings.Ending {
	if l.Keep == 0 {
		return endings.Ending{}
	}
	l.reading.RLock()
	defer l.reading.RUnlock()
	l.mu.Lock()
	f := l.fileUpTo(wire.Rev{Main: revision})
	usable := l.proven && f != nil && f.From.Main <= revision
	l.mu.Unlock()
	if !usable {
		return endings.Ending{}
	}
	header, _ := readLocalHeader(l.path(f.From)) // the file may have expired just now
	if header == nil {
		return endings.Ending{}
	}
	return unpackEndings(header.Endings).At(revision)
}

// HasDeletion reports whether the member knows that a revision has deleted a key.
func (l *Local) HasDeletion(v *machine.View, key string, revision int64) (found bool) {
	q := Query{Keys: wire.One(key), From: wire.Rev{Main: revision}, To: revision}
	for err := error(nil); err == nil && !found && q.From.Main == revision; {
		q.From, err = l.Changes(v, q, func(c wire.Change) bool {
			found = found || c.Deleted()
			return true
		})
	}
	return found
}
