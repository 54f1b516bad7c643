package archive

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/wire"
)

// The changes of the other files are overwritten, so the look fails if it reads them.
func TestALookAtAKeyOfABusyFolderReadsOnlyItsFiles(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		const files, keys = 10, 400
		r := w.recorder(namedLog(), t.TempDir())
		name := func(file, i int) string { return fmt.Sprint("nodes/", 10000+i*files+file) }
		for file := range files {
			for i := range keys {
				r.put(name(file, i))
			}
			r.compact()
		}
		r.local.Stop()
		require.Len(t, r.local.files, files)
		const wanted = 3
		for i, f := range r.local.files {
			data, err := os.ReadFile(r.local.path(f.From))
			require.NoError(t, err)
			if i != wanted {
				clear(data[:f.FilterAt])
			}
			require.NoError(t, os.WriteFile(r.local.path(f.From), data, 0o600))
		}
		r.run(r.local.Dir, time.Hour)
		for i := range keys / 10 {
			var found []int64
			q := Query{Keys: wire.One(name(wanted, i*10)), From: wire.Rev{Main: 2},
				To: r.View().KV.Rev()}
			next, err := r.local.Changes(r.View(), q, func(c wire.Change) bool {
				found = append(found, c.Rev.Main)
				return true
			})
			require.NoError(t, err)
			require.Greater(t, next.Main, q.To)
			require.Equal(t, []int64{int64(2 + wanted*keys + i*10)}, found)
		}
	})
}

func TestAFilterHasEachKeyAndFewOthers(t *testing.T) {
	const count = 10_000
	var keys []string
	for i := range count {
		keys = append(keys, fmt.Sprint("queues/mails/", 2*i))
	}
	l := &Local{LocalConfig: LocalConfig{Dir: t.TempDir()}}
	f := &localFile{}
	require.NoError(t, os.WriteFile(l.path(f.From), appendFilter(nil, f, keys), 0o600))
	wrong := 0
	for i, key := range keys {
		require.False(t, l.lacks(f, key))
		if !l.lacks(f, fmt.Sprint("queues/mails/", 2*i+1)) {
			wrong++
		}
	}
	require.Less(t, wrong, count/1000)
}

const fileWithFilter = "testdata/history1-filter/0000000000000002-00000000"

func TestAStoredFilterStaysReadableAndDamageHidesNoKey(t *testing.T) {
	whole, err := os.ReadFile(fileWithFilter)
	require.NoError(t, err)
	f, err := readLocalSummary(fileWithFilter)
	require.NoError(t, err)
	require.Positive(t, f.Plain)
	l := &Local{LocalConfig: LocalConfig{Dir: t.TempDir()}}
	lacks := func(data []byte, key string) bool {
		require.NoError(t, os.WriteFile(l.path(f.From), data, 0o600))
		return l.lacks(f, key)
	}
	require.True(t, lacks(whole, "key00"))
	require.False(t, lacks(whole, "key0"))
	for i := f.FilterAt; i < f.FilterAt+f.FilterBlocks*blockBytes; i++ {
		whole[i] ^= 0xff
		require.False(t, lacks(whole, "key0"), "damaged at %d", i)
		require.False(t, lacks(whole[:i], "key0"), "cut at %d", i)
		whole[i] ^= 0xff
	}
}
