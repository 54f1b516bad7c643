//go:build e2e && linux

package single

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Up to 0.6.0, a quiet member kept one table for each write. 50,000 are those of 12 days.
func TestAMemberJoinsTheSmallTablesOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	records := 2000
	if *long {
		records = 50_000
	}
	p := process.NewMember(t, "default")
	p.Under = []string{"sh", "-c", `ulimit -n 1024; exec "$0" "$@"`}
	p.Start()
	c := p.Connect()
	for n := range records / 100 {
		var puts []clientv3.Op
		for key := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("status/", key), fmt.Sprint(n)))
		}
		_, err := c.Txn(testtime.Context(t)).Then(puts...).Commit()
		require.NoError(t, err)
	}
	want, err := c.HashKV(testtime.Context(t), p.Client, 0)
	require.NoError(t, err)
	requireSameHistory := func() {
		// The hash opens each table in one call, which can take minutes on a busy machine.
		began := time.Now()
		got, err := p.Connect().HashKV(t.Context(), p.Client, want.HashRevision)
		t.Log("the hash took", time.Since(began))
		require.NoError(t, err)
		require.Equal(t, want.Hash, got.Hash)
	}
	p.Stop()
	db := filepath.Join(p.Dir, "member", "db")
	giveEachKeyATable(t, db)
	require.Greater(t, countTables(t, db), records)

	p.Start()
	requireSameHistory()
	c = p.Connect()
	// The join begins after the first flush.
	// Each step has its own wait, because there can be many.
	for tables := countTables(t, db); tables > 50; {
		before := tables
		testtime.Until(t, fmt.Sprint("fewer tables than ", before), func() bool {
			_, err := c.Put(testtime.Context(t), "status/0", "up")
			require.NoError(t, err)
			tables = countTables(t, db)
			return tables < before
		})
	}
	requireSameHistory()
	p.Stop()
	p.Start()
	requireSameHistory()
}

func countTables(t *testing.T, db string) int {
	tables, err := filepath.Glob(filepath.Join(db, "*.sst"))
	require.NoError(t, err)
	return len(tables)
}

// giveEachKeyATable merges a database with two deletions of keys that it cannot have. They are its
// lowest and its highest key, so pebble writes all tables again.
func giveEachKeyATable(t *testing.T, dir string) {
	options := &pebble.Options{FS: unsyncedFS{vfs.Default}, DisableWAL: true}
	lowest, highest := []byte{0}, []byte{0xff}
	merge := func() {
		db, err := pebble.Open(dir, options)
		require.NoError(t, err)
		require.NoError(t, db.Compact(t.Context(), lowest, highest, false))
		require.NoError(t, db.Close())
	}
	merge()
	db, err := pebble.Open(dir, options)
	require.NoError(t, err)
	require.NoError(t, db.Delete(lowest, pebble.NoSync))
	require.NoError(t, db.Delete(highest, pebble.NoSync))
	require.NoError(t, db.Flush())
	require.NoError(t, db.Close())
	options.Experimental.SpanPolicyFunc = func(start []byte) (pebble.SpanPolicy, []byte, error) {
		return pebble.SpanPolicy{}, append(slices.Clone(start), 0), nil
	}
	merge()
}

// unsyncedFS leaves out the syncs of new files, which would take most of the time.
type unsyncedFS struct{ vfs.FS }

type unsyncedFile struct{ vfs.File }

func (fs unsyncedFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, c)
	return unsyncedFile{f}, err
}

func (unsyncedFile) Sync() error     { return nil }
func (unsyncedFile) SyncData() error { return nil }
