package peer

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/cairn-kv/cairn/internal/state/history"
)

// headerHistory is a header of level 3. It has the history.Position of the sender as JSON.
const headerHistory = "X-Cairn-History"

var (
	errOtherHistory = errors.New("history mismatch")
	errOlderRelease = errors.New("the cluster needs a newer release of cairn: upgrade this member")
)

// greeting is what a member has said of its data.
type greeting struct {
	holds history.Position // empty for an etcd, which conflicts with nobody
	abilities
}

func readGreeting(h http.Header) (g greeting, err error) {
	g.abilities = abilitiesOf(h)
	if text := h.Get(headerHistory); text != "" {
		if err := json.Unmarshal([]byte(text), &g.holds); err != nil {
			return g, fmt.Errorf("peer: malformed history: %w", err)
		}
	}
	return g, nil
}

// check returns an error if a member must not exchange entries with the sender.
func (g greeting) check(own history.Position) error {
	switch {
	case g.cairn && own.History != nil && g.level < own.History.Level:
		return errOlderRelease
	case own.Conflicts(g.holds):
		return errOtherHistory
	}
	return nil
}

func (t *Transport) greeting() string {
	b, _ := json.Marshal(t.cfg.Holds()) // it has only numbers and texts
	return string(b)
}

// requestHead returns the headers of a request that carries raft messages, or asks for them.
func (t *Transport) requestHead() http.Header {
	h := t.me.head.Clone()
	h.Set(headerHistory, t.greeting())
	return h
}

// checkHistory returns an error if this member must not serve a request for raft.
func (t *Transport) checkHistory(h http.Header) error {
	g, err := readGreeting(h)
	if err != nil {
		return err
	}
	own := t.cfg.Holds()
	if from, _ := parseID(h.Get(headerFrom)); own.Replaces(g.holds) && t.cfg.Raft.Removed(from) {
		return nil // it learns of its removal next, so that the old cluster does not serve again
	}
	return g.check(own)
}
