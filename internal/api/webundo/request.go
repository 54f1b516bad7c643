package webundo

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"github.com/cairn-kv/cairn/internal/undo"
)

const (
	maxBody = 2 * maxNameBytes // has room for all keys of a preview, in base64
	// maxCommas bounds the lists of a body. An empty key takes much more memory than JSON.
	maxCommas = 3 * maxSteps
	maxDepth  = 9
)

// request is the body of all routes.
type request struct {
	Prefix []byte `json:"prefix"`
	Exact  bool   `json:"exact"` // the prefix is one key, which the user has named
	Depth  int    `json:"depth"` // how often the user has asked for older runs

	At        int64  `json:"at"`        // the revision to go back to
	Revisions string `json:"revisions"` // or the revisions to take back

	Seen  int64    `json:"seen"`  // the revision of the preview
	Keys  [][]byte `json:"keys"`  // ticked
	Named [][]byte `json:"named"` // ticked, although they belong to a running program

	Mark string `json:"mark"` // the same in all requests of one undo; see package changemark

	Before []byte `json:"before"` // values to decode
	After  []byte `json:"after"`

	revisions undo.Revisions
}

func readRequest(body io.Reader) (*request, error) {
	text, err := io.ReadAll(io.LimitReader(body, maxBody+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxBody || bytes.Count(text, []byte(",")) > maxCommas {
		return nil, errors.New("the request is too large for the console: use `cairn undo`")
	}
	q := &request{}
	if err := json.Unmarshal(text, q); err != nil {
		return nil, err
	}
	switch {
	case min(q.At, q.Seen, int64(q.Depth)) < 0:
		return nil, errors.New("at, seen and depth must not be negative")
	case q.Revisions != "" && q.At != 0:
		return nil, errors.New("give at or revisions, not both")
	case q.Revisions != "":
		q.revisions, err = undo.ParseRevisions(q.Revisions)
		q.At = q.revisions.First() - 1
	}
	q.Depth = min(q.Depth, maxDepth)
	return q, err
}

// choice selects each key that differs.
func (q *request) choice() undo.Choice {
	named := setOf(q.Named)
	return undo.Choice{Range: undo.Range{Prefix: string(q.Prefix), Exact: q.Exact},
		Changed: true, Created: true, Revisions: q.revisions, SeenAt: q.Seen,
		Named: func(key string) bool { return q.Exact || named[key] }}
}

func setOf(keys [][]byte) map[string]bool {
	set := map[string]bool{}
	for _, key := range keys {
		set[string(key)] = true
	}
	return set
}
