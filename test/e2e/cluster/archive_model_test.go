//go:build e2e && unix

package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// modelState is a state that a cluster has had, and a time at which it had it.
type modelState struct {
	revision int64
	keys     map[string]string
	time     time.Time
}

func (s modelState) rev() string { return fmt.Sprint("rev:", s.revision) }
func (s modelState) at() string  { return s.time.Format(time.RFC3339Nano) }

// site is a cluster of one member, with the model of its history.
type site struct {
	*process.Member
	store      string // a link to the archive, which an outage bends
	timeline   string
	past       []modelState // with those of its ancestors
	restorable int          // its own timeline must have the states from this one on
}

func (s *site) latest() modelState { return s.past[len(s.past)-1] }

// operator has the clusters of one round of TestArchiveOperator.
type operator struct {
	*archived
	*rand.Rand
	shell     *terminal
	prod      *site
	survivors []*site
	scratch   *site // for restores that are only compared
	standby   *process.Member
	forked    bool  // commands may ask for a timeline
	highest   int64 // revision in the archive
}

func newOperator(t *testing.T, seed uint64) *operator {
	o := &operator{archived: newArchive(t, t.TempDir()), Rand: rand.New(rand.NewPCG(seed, 1)),
		shell: newTerminal(t), standby: process.NewMember(t, "standby")}
	require.NoError(t, os.Mkdir(o.URL, 0o700))
	o.scratch, o.prod = &site{Member: process.NewMember(t, "scratch")}, o.newSite()
	o.found(o.prod, []modelState{{revision: 1, keys: map[string]string{}}})
	o.follow(o.URL)
	return o
}

func (o *operator) newSite() *site {
	s := &site{Member: process.NewMember(o.t, "m")}
	s.store = s.Dir + ".store"
	s.Flags = o.memberFlags("--archive", s.store, "--archive-every=20ms")
	o.mount(s, o.URL)
	return s
}

func (o *operator) mount(s *site, target string) {
	require.NoError(o.t, os.Symlink(target, s.store+".new"))
	require.NoError(o.t, os.Rename(s.store+".new", s.store))
}

// found starts a new cluster that must have the last of some states, and gives it some writes.
func (o *operator) found(s *site, past []modelState) {
	before, err := o.Timelines(o.t.Context())
	require.NoError(o.t, err)
	s.Start()
	s.past, s.restorable = slices.Clone(past), len(past)
	keys, revision := contents(o.t, s.Member)
	require.Equal(o.t, s.latest().keys, keys)
	require.Greater(o.t, revision, o.highest, "a revision comes twice")
	for _, t := range o.await(revision, 1) {
		same := func(b *archive.Timeline) bool { return b.Name == t.Name }
		if !slices.ContainsFunc(before, same) {
			s.timeline = t.Name
		}
	}
	for range 2 {
		o.write(s)
		o.ship(s)
	}
}

// takeOver makes a site the production, and gives it the standby.
func (o *operator) takeOver(s *site) {
	o.prod = s
	o.standby.Alive()
	o.standby.Kill()
	require.NoError(o.t, os.RemoveAll(o.standby.Dir))
	o.follow(o.url())
}

func (o *operator) follow(url string) {
	o.shell.launch(o.standby, fmt.Sprint("cairn restore --follow ", url, " --archive-key-file ",
		o.key, " ", strings.Join(identity(o.standby), " ")))
	o.standby.Out.Await(o.t, "following")
}

func (o *operator) write(s *site) {
	c, keys := s.Connect(), maps.Clone(s.latest().keys)
	key := fmt.Sprint(o.IntN(4))
	keys[key] = fmt.Sprint(o.Uint64())
	s.past = append(s.past, modelState{revision: mustPut(o.t, c, key, keys[key]), keys: keys})
	require.NoError(o.t, c.Close())
}

// ship waits until the archive has the latest state of a site.
func (o *operator) ship(s *site) {
	last := &s.past[len(s.past)-1]
	testtime.Until(o.t, "the upload", func() bool {
		return o.timeline(s).To.Revision >= last.revision
	})
	last.time, o.highest = nextMillisecond(), max(o.highest, last.revision)
}

// nextMillisecond returns a time between all earlier moments, which are rounded up, and later ones.
func nextMillisecond() time.Time {
	time.Sleep(time.Millisecond) // real time: a longer pause does no harm
	return time.Now()
}

// somePast returns the index of a state that the timeline of production must have.
func (o *operator) somePast() int {
	return o.prod.restorable + o.IntN(len(o.prod.past)-o.prod.restorable)
}

func (o *operator) url() string { return o.URLOf(o.prod.timeline) }

func (o *operator) timeline(s *site) *archive.Timeline {
	one := *o.Archive
	one.Only = s.timeline
	all, err := one.Choices(o.t.Context())
	require.NoError(o.t, err)
	return all[0]
}

func (o *operator) logResult(err error) { o.t.Log("refused:", err != nil) }

// restore fills the data directory of a site. A refusal must leave none.
func (o *operator) restore(s *site, args ...string) (out string, ok bool) {
	out, err := o.try(slices.Concat([]string{"restore"}, args, identity(s.Member))...)
	if o.logResult(err); err != nil {
		require.NoDirExists(o.t, s.Dir, out)
	}
	return out, err == nil
}

func (o *operator) mustRestore(s *site, args ...string) {
	out, ok := o.restore(s, args...)
	require.True(o.t, ok, out)
}

// check compares the result of a restore with the model, if there is a result.
func (o *operator) check(want modelState, args ...string) (out string, ok bool) {
	s := o.scratch
	if out, ok = o.restore(s, append(args, "--bump-revision", "0")...); ok {
		keys, revision := storedKeys(o.t, s.Dir)
		require.Equal(o.t, want, modelState{revision, keys, want.time}, "%v: %s", args, out)
		require.NoError(o.t, os.RemoveAll(s.Dir))
	}
	return out, ok
}

// storedKeys is contents for a restored member that has not started. A start is costly, because it
// fills a file of the log.
func storedKeys(t *testing.T, dir string) (map[string]string, int64) {
	eng, err := pebble.Open(vfs.OS(), dir+"/member/db", pebble.Options{})
	require.NoError(t, err)
	defer func() { require.NoError(t, eng.Close()) }()
	m, err := machine.Open(machine.Config{}, eng)
	require.NoError(t, err)
	all, keys := map[string]string{}, m.View().KV
	keys.Each(wire.Range{}, func(e mvcc.Entry) bool {
		kv, err := keys.Load(e)
		require.NoError(t, err)
		all[kv.Key()] = kv.Fields().Value
		return true
	})
	return all, keys.Rev()
}
