package inspect

import (
	"context"
	"slices"
	"strconv"
	"strings"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/watch"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Keys do not tell which program has written them. This file learns more from the watchers of
// single keys, because elections and registries have their own habits there.

// keyWatchQuestion asks a member how each of some keys is watched on its own.
var keyWatchQuestion = question[[][]byte, []keyWatch]{
	name: "keywatches",
	answer: func(s *Server, _ context.Context, keys *[][]byte) (*[]keyWatch, error) {
		found := map[string]keyWatch{}
		for _, key := range *keys {
			found[string(key)] = 0
		}
		s.member.Hub().Watchers(wire.Range{}, func(i watch.Info) bool {
			key, single := i.Range.Single()
			if _, asked := found[key]; single && asked {
				found[key] |= watched
				if i.NoPut {
					found[key] |= watchedForDeletion
				}
			}
			return true
		})
		out := make([]keyWatch, len(*keys))
		for i, key := range *keys {
			out[i] = found[string(key)]
		}
		return &out, nil
	},
}

// keyWatch is a set of facts. A missing one proves nothing: a member may not have answered.
type keyWatch int

const (
	watched keyWatch = 1 << iota
	watchedForDeletion
)

// keyWatches asks all members.
func (s *Server) keyWatches(ctx context.Context, keys [][]byte) map[string]keyWatch {
	found := map[string]keyWatch{}
	if len(keys) == 0 {
		return found
	}
	for _, a := range keyWatchQuestion.askAll(ctx, s, &keys) {
		if a.answer == nil || len(*a.answer) != len(keys) {
			continue
		}
		for i, key := range keys {
			found[string(key)] |= (*a.answer)[i]
		}
	}
	return found
}

// purpose is what the keys of a group are for.
type purpose int

const (
	eitherPurpose purpose = iota
	electionPurpose
	registryPurpose
)

// purposeOf judges a group of keys NAME/LEASE whose values are addresses.
func purposeOf(decimal bool, oldest, newest keyWatch) purpose {
	switch {
	case decimal && newest&watchedForDeletion != 0:
		// go-zero watches its own key, to write it again. Nobody waits for the last candidate.
		return registryPurpose
	case !decimal && oldest&watched != 0:
		// The next candidate waits for the leader's key, and observers follow it.
		return electionPurpose
	}
	return eitherPurpose
}

// fitsBoth reports whether all keys of a group could be candidates, and also instances.
func fitsBoth(g *inspectpb.Group) bool {
	for _, p := range g.Participants {
		_, candidate := keylayout.QueueOf(string(p.Key), p.Lease)
		in, _ := keylayout.InstanceOf(string(p.Key), p.Value, p.Lease)
		bare := in.Layout == keylayout.GoZero || in.Layout == keylayout.HostPort
		if !candidate || !bare || (p.Layout != "" && p.Layout != in.Layout) {
			return false
		}
	}
	return len(g.Participants) > 0
}

func isDecimal(p *inspectpb.Participant) bool {
	return !strings.HasSuffix(string(p.Key), "/"+strconv.FormatInt(p.Lease, 16))
}

// markOf returns the key that drains an instance, or nil for a key of another registry.
func markOf(g *inspectpb.Group, p *inspectpb.Participant) []byte {
	if p.Layout != keylayout.Endpoints || string(p.Key) != string(g.Name)+"/"+p.Addresses[0] {
		return nil
	}
	return []byte(string(p.Key) + keylayout.DrainSuffix)
}

// askWitnesses removes the groups that have another purpose, and marks those that may have. It also
// finds the instances that can be drained: package registry watches their marks.
func (s *Server) askWitnesses(
	ctx context.Context, page *inspectpb.GroupsPage, wanted purpose, readable parts,
) {
	var keys [][]byte
	for _, g := range page.Groups {
		g.Ambiguous = fitsBoth(g)
		if g.Ambiguous {
			keys = append(keys, g.Participants[0].Key, g.Participants[len(g.Participants)-1].Key)
		}
		for _, p := range g.Participants {
			if mark := markOf(g, p); mark != nil && readable.has(string(mark)) {
				keys = append(keys, mark)
			}
		}
		for _, mark := range g.Drained {
			keys = append(keys, mark.Key)
		}
	}
	watches := s.keyWatches(ctx, keys)

	page.Groups = slices.DeleteFunc(page.Groups, func(g *inspectpb.Group) bool {
		for _, p := range g.Participants {
			p.Drainable = watches[string(markOf(g, p))] != 0
		}
		for _, mark := range g.Drained { // nobody watches one with a mistyped address
			mark.Drainable = watches[string(mark.Key)] != 0
		}
		if !g.Ambiguous {
			return false
		}
		oldest, newest := g.Participants[0], g.Participants[len(g.Participants)-1]
		found := purposeOf(isDecimal(oldest), watches[string(oldest.Key)],
			watches[string(newest.Key)])
		g.Ambiguous = found == eitherPurpose
		if g.Ambiguous && wanted == electionPurpose && isDecimal(oldest) {
			// Few clients name candidates so, and all of go-zero's instances look like this.
			for _, p := range g.Participants {
				p.State = inspectpb.Participant_UNKNOWN
			}
		}
		return !g.Ambiguous && found != wanted && g.Drained == nil
	})
}
