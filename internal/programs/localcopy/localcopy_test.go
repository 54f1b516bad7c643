package localcopy

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

var twoPrefixes = source.Source{Prefixes: []string{"app/", "hosts/a/"}}

func fixture(t testing.TB) []byte {
	content, err := os.ReadFile("testdata/copy-1.json")
	require.NoError(t, err)
	return content
}

func fileIn(dir string, owner Owner, s source.Source) File {
	return Of(func(name string) string {
		return map[string]string{"XDG_STATE_HOME": dir}[name]
	}, owner, s)
}

func TestTheCopiesOfTheFirstReleaseOpen(t *testing.T) {
	for _, name := range []string{"copy-1.json", "copy-1-created.json"} {
		c, err := File{Path: "testdata/" + name, Source: twoPrefixes}.Load()
		require.NoError(t, err)
		require.Equal(t, follow.Position{Cluster: 14841639068965178418, Revision: 9}, c.Settings.At)
		require.Equal(t, "\xff\x00green", string(c.Settings.Keys[0][0].Value))
		require.Empty(t, c.Rollout)
		require.Empty(t, c.Origin().Whole, "it lacks the settings with a name of 19 digits")
	}
	// Its name is the same, too.
	f := fileIn("/state", Owner{[]string{"b:1", "a:1"}, "ann", "web"}, twoPrefixes)
	name := hashOf(`["a:1" "b:1"] "ann" "web" ["app/" "hosts/a/"]`)
	require.True(t, runtime.GOOS == "windows" || f.Path == "/state/cairn/settings/"+name+".json")
}

func TestTheStoredCopyOpens(t *testing.T) {
	f := fileIn(t.TempDir(), Owner{[]string{"a:1", "b:1"}, "ann", "web"}, twoPrefixes)
	f.Path = "testdata/copy-1.1.json"
	c, err := f.Load()
	require.NoError(t, err)
	require.Equal(t, follow.Position{Cluster: 7, History: "h2", Revision: 12}, c.Settings.At)
	require.Equal(t, "K5QXG3DFMF.4", c.Rollout)
	require.Equal(t, int64(11), c.Settings.Stamp.Change)
	kv := c.Settings.Keys[0][0]
	require.Equal(t, [2]int64{2, 7587869213264598020}, [2]int64{kv.CreateRevision, kv.Lease})
	content, err := os.ReadFile(f.Path)
	require.NoError(t, err)
	require.Equal(t, string(content), string(f.encode(c)))
}

func TestACopyOutlastsAChangeOfTheMembers(t *testing.T) {
	dir := t.TempDir()
	at := func(user string, endpoints ...string) File {
		return fileIn(dir, Owner{endpoints, user, "web"}, twoPrefixes)
	}
	save := func(f File, id string, day int) {
		settings := twoPrefixes.Settings(follow.Position{Revision: 2}, 0,
			make([][]*mvccpb.KeyValue, 2))
		require.NoError(t, f.Save(Copy{Copy: rollout.Copy{Settings: settings, Rollout: id},
			Saved: time.Date(2027, 1, day, 0, 0, 0, 0, time.UTC)}))
	}
	loads := func(f File) string {
		c, err := f.Load()
		require.NoError(t, err)
		return c.Rollout
	}
	save(at("ann", "a", "b", "c"), "first", 1)
	require.Equal(t, "first", loads(at("ann", "b", "c", "d")))
	require.Empty(t, loads(at("ann", "x", "y")), "another cluster")
	require.Empty(t, loads(at("bob", "b", "c", "d")), "another user")

	save(at("ann", "b", "c", "d"), "second", 2)
	require.Equal(t, "second", loads(at("ann", "a", "b", "c")), "the newer one counts")
	require.NoError(t, at("ann", "b", "c", "d").Remove())
	require.Empty(t, loads(at("ann", "a", "b", "c")), "a refused user keeps no copy")
}

func TestADamagedOrLaterFileIsNamedWithoutItsContent(t *testing.T) {
	good := string(fixture(t))
	for content, want := range map[string]string{
		"":                 "is damaged",
		good[:len(good)/2]: "is damaged",
		strings.Replace(good, "hosts/a/", "hosts/b/", 1): "is damaged",
		strings.Replace(good, ",[]]", "]", 1):            "is damaged",
		`{"version":2,"settings":7}`:                     "has the version 2, which needs a later release",
	} {
		_, err := decode([]byte(content), twoPrefixes)
		require.EqualError(t, err, want)
	}
}

func TestAFileHasOneOwner(t *testing.T) {
	dir, ends := t.TempDir(), []string{"a:1", "b:1"}
	paths := map[string]bool{}
	for _, f := range []File{
		fileIn(dir, Owner{ends, "ann", "web"}, twoPrefixes),
		fileIn(dir, Owner{[]string{"b:1", "a:1"}, "ann", "web"}, twoPrefixes), // the same
		fileIn(dir, Owner{ends[:1], "ann", "web"}, twoPrefixes),
		fileIn(dir, Owner{ends, "bob", "web"}, twoPrefixes),
		fileIn(dir, Owner{ends, "ann", "shop"}, twoPrefixes),
		fileIn(dir, Owner{ends, "ann", "web"}, source.Source{Prefixes: []string{"app/"}}),
	} {
		paths[f.Path] = true
	}
	require.Len(t, paths, 5)
}

func TestSaveIsPrivateAndRemovesUnusedFiles(t *testing.T) {
	dir := t.TempDir()
	c, err := decode(fixture(t), twoPrefixes)
	require.NoError(t, err)
	files := map[string]File{}
	for _, name := range []string{"unused", "running", "new"} {
		files[name] = fileIn(dir, Owner{User: name}, twoPrefixes)
	}
	for _, name := range []string{"unused", "running"} {
		require.NoError(t, files[name].Save(c))
	}
	for _, name := range []string{"unused", "running"} {
		require.NoError(t, os.Chtimes(files[name].Path, time.Time{}, time.Now().Add(-2*retention)))
	}
	require.NoError(t, files["running"].Touch())
	require.NoError(t, files["new"].Save(c))
	require.NoFileExists(t, files["unused"].Path)
	require.FileExists(t, files["running"].Path)

	for _, path := range []string{files["new"].Path, filepath.Dir(files["new"].Path)} {
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.True(t, runtime.GOOS == "windows" || info.Mode().Perm()&0o077 == 0, path)
	}
	interrupted := files["new"].Path + ".ABC" // a power cut has left it
	require.NoError(t, os.WriteFile(interrupted, fixture(t), 0o600))
	require.NoError(t, files["new"].Remove())
	require.NoError(t, files["new"].Remove())
	require.NoFileExists(t, interrupted)
	require.FileExists(t, files["running"].Path)
	c, err = files["new"].Load()
	require.NoError(t, err)
	require.Nil(t, c.Settings)
}

func FuzzWhatIsLoadedIsSavedAgain(f *testing.F) {
	f.Add(fixture(f))
	f.Fuzz(func(t *testing.T, content []byte) {
		c, err := decode(content, twoPrefixes)
		if year := c.Saved.UTC().Year(); err != nil || c.Settings == nil || year < 0 ||
			year > 9999 {
			return
		}
		saved := File{Source: twoPrefixes, owner: "ann"}.encode(c)
		again, err := decode(saved, twoPrefixes)
		require.NoError(t, err)
		require.Equal(t, saved, File{Source: twoPrefixes, owner: "ann"}.encode(again))
	})
}
