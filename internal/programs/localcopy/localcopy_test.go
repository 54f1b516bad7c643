package localcopy

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/source"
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

func TestTheStoredCopyOpens(t *testing.T) {
	c, err := File{"testdata/copy-1.json", twoPrefixes}.Load()
	require.NoError(t, err)
	require.Equal(t, uint64(14841639068965178418), c.Cluster)
	require.Len(t, c.Fallbacks.Known, 2)
	require.Equal(t, "\xff\x00green", string(c.Fallbacks.Known[0].Keys[0][0].Value))
	require.Equal(t, "blue", string(c.Fallbacks.Good.Keys[0][0].Value))
	require.Equal(t, int64(4), c.Fallbacks.Good.Stamp.Revision)
	require.Equal(t, string(fixture(t)), string(encode(c, twoPrefixes.Prefixes)))
}

func TestTheCopyKnowsWhenAKeyWasCreated(t *testing.T) {
	content, err := os.ReadFile("testdata/copy-1-created.json")
	require.NoError(t, err)
	c, err := decode(content, twoPrefixes)
	require.NoError(t, err)
	kv := c.Fallbacks.Known[0].Keys[0][0]
	require.Equal(t, [2]int64{2, 7587869213264598020}, [2]int64{kv.CreateRevision, kv.Lease})
	require.Equal(t, string(content), string(encode(c, twoPrefixes.Prefixes)))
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
	require.Empty(t, c.Fallbacks.Known)
}

func FuzzWhatIsLoadedIsSavedAgain(f *testing.F) {
	f.Add(fixture(f))
	f.Fuzz(func(t *testing.T, content []byte) {
		c, err := decode(content, twoPrefixes)
		if year := c.Saved.UTC().Year(); err != nil || year < 0 || year > 9999 {
			return
		}
		saved := encode(c, twoPrefixes.Prefixes)
		again, err := decode(saved, twoPrefixes)
		require.NoError(t, err)
		require.Equal(t, saved, encode(again, twoPrefixes.Prefixes))
	})
}
