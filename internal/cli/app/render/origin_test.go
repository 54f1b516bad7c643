//go:build unix

package render

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
	"github.com/cairn-kv/cairn/test/clitest"
)

// Later releases must read these origins.
const (
	originOfVersion1 = `cairn render keys 1
cluster cdf818194e3a8c32 revision 7
2 false "app/a b\n"
5 true "app/\xff"
`
	originOfVersion2 = `cairn render keys 2
at cluster cdf818194e3a8c32 history "5f3a09c1d2e47b68" revision 7
noticed cluster 1 history "" revision 3
whole "app/" "app0"
key 2 6 "6b86b273ff34fce19d6b804eff5a3f57" false "app/a b\n"
key 5 0 "" true "app/\xff"
`
)

// These are the names for the prefix app/.
const (
	fileOfVersion1 = ".cairn-render-keys-b18da5d8d86f5f97"
	fileOfVersion2 = ".cairn-render-origin-b18da5d8d86f5f97"
)

func TestTheFormatsOfAnOrigin(t *testing.T) {
	o, ok := parseOrigin1(originOfVersion1)
	require.True(t, ok)
	require.Equal(t, loss.Origin{At: follow.Position{Cluster: 0xcdf818194e3a8c32, Revision: 7},
		Keys: []loss.Key{{Name: "app/a b\n", Created: 2},
			{Name: "app/\xff", Created: 5, Instance: true}}}, o)

	o.At.History, o.Noticed = "5f3a09c1d2e47b68", follow.Position{Cluster: 1, Revision: 3}
	o.Whole = []follow.Range{follow.Prefix("app/")}
	o.Keys[0].Modified, o.Keys[0].Sum = 6, loss.SumOf([]byte("1"))
	parsed, ok := parseOrigin(originOfVersion2)
	require.True(t, ok)
	require.Equal(t, o, parsed)
	require.Equal(t, originOfVersion2, string(formatOrigin(o)))
}

func TestEachVersionOfAnOriginKeepsItsFiles(t *testing.T) {
	m := clitest.Start(t, commands)
	m.Put(0, "app/new", "1")
	for name, text := range (files{fileOfVersion1: originOfVersion1,
		fileOfVersion2: originOfVersion2}) {
		dir := t.TempDir()
		save(t, dir, files{name: text, "a b\n": "1"})
		for range 2 { // the first run stores the origin anew
			_, stderr := m.Run(1, "", "render app "+dir)
			require.Contains(t, stderr, fmt.Sprintf("lacks %q", "app/a b\n"))
		}
		save(t, dir, files{name: strings.Replace(text, "keys ", "keys 9", 1)})
		_, stderr := m.Run(1, "", "render app "+dir)
		require.Contains(t, stderr, "is damaged, or comes from a newer cairn")
	}
}

func TestAFolderOfVersion1TellsADeletionFromAnOlderValue(t *testing.T) {
	m, dir := clitest.Start(t, commands), t.TempDir()
	m.Put(0, "app/a", "old", "app/b", "b")
	backup := backUp(m)
	m.Put(0, "app/a", "new")
	now, err := m.Get(t.Context(), "app/a")
	require.NoError(t, err)
	asVersion1 := func() {
		require.NoError(t, os.Remove(filepath.Join(dir, fileOfVersion2)))
		save(t, dir, files{fileOfVersion1: fmt.Sprintf(originHeader1+positionLine1+
			"2 false \"app/a\"\n2 false \"app/b\"\n", now.Header.ClusterId, now.Header.Revision)})
	}
	m.OK("render app " + dir)
	asVersion1()
	_, stderr := restore(m, backup, bump...).Run(1, "", "render app "+dir)
	require.Contains(t, stderr, `the cluster has an older value of "app/a". It may`)

	asVersion1()
	m.OK("del app/b")
	m.OK("render app " + dir)
	require.Equal(t, files{"a": "new"}, filesIn(t, dir))
	require.NoFileExists(t, filepath.Join(dir, fileOfVersion1))
}

func FuzzAnOriginIsReadAsItIsWritten(f *testing.F) {
	f.Add(originOfVersion1)
	f.Add(originOfVersion2)
	f.Fuzz(func(t *testing.T, text string) {
		for _, parse := range []func(string) (loss.Origin, bool){parseOrigin1, parseOrigin} {
			if o, ok := parse(text); ok {
				again, ok := parseOrigin(string(formatOrigin(o)))
				require.True(t, ok)
				require.Equal(t, o, again)
			}
		}
	})
}
