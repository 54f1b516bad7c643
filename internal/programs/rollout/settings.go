package rollout

import (
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Settings are the keys below some prefixes. Nobody changes them.
type Settings struct {
	Stamp *roster.Stamp
	At    follow.Position      // where the keys were so
	Keys  [][]*mvccpb.KeyValue // of each layer of Stamp
	// Effect is the same for settings that the program cannot tell apart. It comes from their
	// values, so it never leaves the process.
	Effect string
	// Refusal says why no program can start with them. It shows no value.
	Refusal error
	// Loss names the keys that differ from earlier ones, although nobody has changed them.
	Loss error
}

// Copy is what an instance starts with while the cluster is down.
type Copy struct {
	Settings *Settings // nil if there is no copy
	Rollout  string    // the roster.State.ID in which they were stable, if they were
}

// usable returns the settings if a program may start with them, or nil.
func usable(s *Settings) *Settings {
	if s == nil || s.Refusal != nil || s.Loss != nil {
		return nil
	}
	return s
}

// sameEffect is false for settings that are missing or refused.
func sameEffect(a, b *Settings) bool {
	return a != nil && b != nil && a.Refusal == nil && b.Refusal == nil && a.Effect == b.Effect
}

func stampOf(s *Settings) *roster.Stamp {
	if s == nil {
		return nil
	}
	return s.Stamp
}

func revisionOf(s *Settings) int64 {
	if s == nil {
		return 0
	}
	return s.Stamp.Revision
}

// restamped returns the same settings with other revisions.
func restamped(s *Settings, revision, change int64) *Settings {
	same := *s
	same.Stamp = &roster.Stamp{Revision: revision, Change: change, Layers: s.Stamp.Layers}
	return &same
}
