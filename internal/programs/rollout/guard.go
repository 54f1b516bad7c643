package rollout

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Guard stands between the cluster and an Instance. It refuses settings that lack keys without a
// proof of their deletion, as in a cluster that was emptied and is only partly refilled.
type Guard struct{ origin loss.Origin }

// NewGuard begins with the best settings of a local copy, which comes from a cluster with an ID.
func NewGuard(local Fallbacks, cluster uint64) *Guard {
	g := &Guard{loss.Origin{TrustsRevision: true}}
	if len(local.Known) == 0 {
		return g
	}
	s := local.Known[0]
	at := follow.Position{Cluster: cluster, Revision: s.Stamp.Revision}
	g.origin.At, g.origin.Keys = at, loss.KeysOf(groupsOf(s))
	return g
}

func groupsOf(s *Settings) (groups []loss.Group) {
	for i, keys := range s.Keys {
		groups = append(groups,
			loss.Group{Range: follow.Prefix(s.Stamp.Layers[i].Prefix), All: keys, Used: keys})
	}
	return groups
}

// See notes the deletions and the confirmations of an update.
func (g *Guard) See(u follow.Update) {
	if u.Listed {
		return
	}
	deleted := map[string]bool{}
	for _, c := range u.Changes {
		switch name := string(c.KV.Key); {
		case c.Kind == follow.Deleted:
			deleted[name] = true
		case loss.IsConfirmation(c.KV):
			g.forget(func(key loss.Key) bool { return strings.HasPrefix(key.Name, name) })
		}
	}
	if len(deleted) > 0 {
		g.forget(func(key loss.Key) bool { return deleted[key.Name] })
	}
}

func (g *Guard) forget(gone func(loss.Key) bool) {
	g.origin.Keys = slices.DeleteFunc(g.origin.Keys, gone)
}

// Check takes the newest settings, which were read at a position. It returns them, or a copy with a
// refusal if keys are lost.
func (g *Guard) Check(s *Settings, at follow.Position, past loss.History) (*Settings, error) {
	if s.Keys == nil { // they were too many to read
		return s, nil
	}
	groups := groupsOf(s)
	lost, err := g.origin.Vanished(groups, at, past)
	switch {
	case err != nil:
		return nil, err
	case len(lost) == 0:
		g.origin.At, g.origin.Keys = at, loss.KeysOf(groups)
		return s, nil
	}
	g.origin.At = follow.Position{} // a later compaction must not turn the loss into a deletion
	return &Settings{Stamp: s.Stamp, Keys: s.Keys, Refusal: refuseLoss(s, lost)}, nil
}

// lossError is the refusal of a Guard.
type lossError struct{ error }

// refuseLoss names one prefix. The next one follows when that is settled.
func refuseLoss(s *Settings, lost []string) error {
	var prefix string
	for _, l := range s.Stamp.Layers {
		if prefix == "" && strings.HasPrefix(lost[0], l.Prefix) {
			prefix = l.Prefix
		}
	}
	lost = slices.DeleteFunc(lost, func(key string) bool { return !strings.HasPrefix(key, prefix) })
	return lossError{fmt.Errorf("%s. Write the keys, or confirm for all instances that they are "+
		"gone: %v", loss.Describe(lost), words.Cairn("put", "--ttl", "5s", prefix, ""))}
}

// LacksKeys reports whether a Guard has refused the settings.
func (s *Settings) LacksKeys() bool {
	_, lost := errors.AsType[lossError](s.Refusal)
	return lost
}
