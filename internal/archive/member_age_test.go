package archive

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// After a start, the member does not know yet what the archive has, so it writes all moments again.
func TestTheJournalStaysShortAcrossRestarts(t *testing.T) {
	path := t.TempDir() + "/journal"
	var index uint64
	for range 20 {
		j, known := journal{path: path}, &moments{}
		data, _ := os.ReadFile(path) // the first start has no file
		j.read(data, known)
		require.NoError(t, j.save(known, 0, time.Time{}))
		for range journalSlack / 3 {
			index++
			known.add(noted{Moment: Moment{Index: index}})
			require.NoError(t, j.save(known, index-1, time.Time{}))
		}
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Less(t, bytes.Count(data, []byte("\n")), journalSlack+10)
	}
}

func TestTimesEndWithTheHistory(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		r := (&recorder{member: w.newMember(namedLog(), 2)}).run(t.TempDir(), time.Minute)
		r.work(300)
		require.NotZero(t, r.local.TimeOf(3), "the database still has this revision")
		r.compact()
		pass(2 * time.Second)
		oldest, at := r.local.Reach(r.View())
		require.Less(t, oldest, r.View().KV.Rev()-30)
		require.NotZero(t, at, "the files still have this revision")
		r.local.times.mu.Lock()
		defer r.local.times.mu.Unlock()
		require.Less(t, len(r.local.times.list), 150)
	})
}
