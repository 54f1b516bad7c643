package rollout

import (
	"bytes"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// maxKnown bounds the settings to which an instance can go back.
const maxKnown = 3

// Settings are the keys below some prefixes. Nobody changes them.
type Settings struct {
	Stamp *roster.Stamp
	Keys  [][]*mvccpb.KeyValue // of each layer of Stamp
	// Effect is the same for settings that the program cannot tell apart. It comes from their
	// values, so it never leaves the process.
	Effect string
	// Refusal says why no program can start with them. It shows no value.
	Refusal error
}

// sameEffect is false for settings that are missing or refused.
func sameEffect(a, b *Settings) bool {
	return a != nil && b != nil && a.Refusal == nil && b.Refusal == nil && a.Effect == b.Effect
}

// sameValues is stricter: also the keys that another one overrides are the same.
func sameValues(a, b *Settings) bool {
	return slices.EqualFunc(slices.Concat(a.Keys...), slices.Concat(b.Keys...),
		func(x, y *mvccpb.KeyValue) bool {
			return bytes.Equal(x.Key, y.Key) && bytes.Equal(x.Value, y.Value)
		})
}

func stampOf(s *Settings) *roster.Stamp {
	if s == nil {
		return nil
	}
	return s.Stamp
}

// Fallbacks are the settings to which an instance can go back, and what its local copy holds. No
// method changes the elements of Known, so a copy of the value may go to another goroutine.
type Fallbacks struct {
	Known []*Settings // the best ones first
	Good  *Settings   // those of Known that have outlasted their probation, or nil
}

// promote makes settings the first choice.
func (f *Fallbacks) promote(s *Settings) {
	f.drop(s)
	f.Known = slices.Insert(f.Known, 0, s)
	if len(f.Known) > maxKnown {
		last := f.Known[maxKnown]
		if last == f.Good {
			last = f.Known[maxKnown-1]
		}
		f.drop(last)
	}
}

func (f *Fallbacks) drop(s *Settings) {
	f.Known = slices.DeleteFunc(slices.Clone(f.Known), func(k *Settings) bool { return k == s })
}

// rename replaces the settings that have the same effect as s, and reports whether there were any.
func (f *Fallbacks) rename(s *Settings) bool {
	i := slices.IndexFunc(f.Known, func(k *Settings) bool { return sameEffect(k, s) })
	if i < 0 {
		return false
	}
	if f.Known[i] == f.Good {
		f.Good = s
	}
	f.Known = slices.Clone(f.Known)
	f.Known[i] = s
	return true
}

// add makes settings the last choice, unless they are known already, or of no use.
func (f *Fallbacks) add(s *Settings) {
	known := slices.ContainsFunc(f.Known, func(k *Settings) bool { return sameEffect(k, s) })
	if s != nil && s.Refusal == nil && !known && len(f.Known) < maxKnown {
		f.Known = append(slices.Clone(f.Known), s)
	}
}
