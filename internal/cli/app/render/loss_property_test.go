//go:build unix

package render

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/clitest"
)

var lossSeeds = flag.Int("loss-seeds", 4, "the random runs with restores")

// event is something that has happened to a cluster. The model knows no revisions: a history is a
// list of events, and a restore cuts it.
type event struct {
	key   string // empty for the beginning of a history
	value string // empty for a deletion
}

type timeline []*event

func (l timeline) last(key string) *event {
	for _, e := range slices.Backward(l) {
		if e.key == key {
			return e
		}
	}
	return nil
}

func (l timeline) files() files {
	all := files{}
	for _, e := range l {
		all[e.key] = e.value
		if e.value == "" {
			delete(all, e.key)
		}
	}
	return all
}

var modelKeys = []string{"a", "b", "c", "d/e", "d/f"}

// verdict says what render has to do with files of the timeline seen. Where neither is set, the
// cluster cannot tell who has made a difference, and render may keep the files.
func verdict(seen, now timeline) (mustKeep, mustFollow bool) {
	begin := slices.Index(now, now.last(""))
	isAncestor := slices.Contains(now, seen.last(""))
	mustFollow = true
	for _, key := range modelKeys {
		was, is := seen.last(key), now.last(key)
		switch {
		case seen.files()[key] == now.files()[key]:
		case is == nil || slices.Contains(seen, is): // a restore has taken the later events away
			return true, false
		case isAncestor && (was == nil || slices.Contains(now, was)): // somebody has changed it
		case is.value != "" && slices.Index(now, is) > begin: // somebody has written it again
		default:
			mustFollow = false
		}
	}
	return false, mustFollow
}

func TestRenderDeletesExactlyTheFilesOfDeletedKeys(t *testing.T) {
	for seed := range *lossSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { renderAtRandom(t, uint64(seed)) })
	}
}

func renderAtRandom(t *testing.T, seed uint64) {
	m, dir, random := clitest.Start(t, commands), t.TempDir(), rand.New(rand.NewPCG(seed, 0))
	now := timeline{{}, {"a", "first"}}
	m.Put(0, "app/a", "first")
	m.OK("render app " + dir)
	seen, confirmed := slices.Clone(now), false
	backups := map[string]timeline{backUp(m): slices.Clone(now)}
	for step := range 150 {
		key := modelKeys[random.IntN(len(modelKeys))]
		switch n := random.IntN(100); {
		case n < 35:
			value := fmt.Sprint(random.IntN(4))
			t.Log(step, "put", key, value)
			m.OK("put app/" + key + " " + value + []string{"", " --ttl 1h"}[random.IntN(2)])
			now = append(now, &event{key, value})
		case n < 52 && now.files()[key] != "":
			t.Log(step, "del", key)
			m.OK("del app/" + key)
			now = append(now, &event{key, ""})
		case n < 60:
			m.Put(0, "other", "")
			m.CompactAll()
		case n < 65:
			backups[backUp(m)] = slices.Clone(now)
		case n < 70:
			backup := slices.Sorted(maps.Keys(backups))[random.IntN(len(backups))]
			t.Log(step, "restore", backups[backup].files())
			m = restore(m, backup, [][]string{nil, bump}[random.IntN(2)]...)
			now, confirmed = append(slices.Clone(backups[backup]), &event{}), false
		case n < 71:
			t.Log(step, "empty")
			m, now, confirmed = m.StartAnother(), timeline{{}}, false
		default:
			p, _, stderr := clitest.Program(t, commands, "", "app", dir, "--endpoints",
				m.Endpoints()[0], "--command-timeout", "1m", "--dial-timeout", "1m")
			p.Short = []string{"render"}
			followed := p.Run() == 0
			t.Log(step, "render", stderr)
			mustKeep, mustFollow := verdict(seen, now)
			if followed {
				require.True(t, confirmed || !mustKeep, "a loss has reached the files")
				seen = slices.Clone(now)
			} else {
				require.False(t, confirmed || mustFollow, "a change was refused")
			}
			require.Equal(t, seen.files(), filesIn(t, dir))
			if !followed && random.IntN(3) == 0 {
				confirm(m, stderr.String())
				confirmed = true
			}
		}
	}
}
