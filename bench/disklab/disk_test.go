//go:build e2e

package disklab

import (
	"bytes"
	"log"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

var lab *Lab

func TestMain(m *testing.M) {
	var err error
	lab, err = Enter(func() error { return nil })
	if err != nil {
		log.Fatal(err)
	}
	if os.Getenv(victimVariable) != "" {
		log.Fatal(writeUntilKilled())
	}
	os.Exit(m.Run())
}

func onEachFileSystem(t *testing.T, test func(*testing.T, *Disk)) {
	for _, fileSystem := range []FileSystem{Ext4, XFS} {
		t.Run(fileSystem.kind, func(t *testing.T) {
			d, err := lab.NewDisk(fileSystem)
			require.NoError(t, err)
			test(t, d)
			require.NoError(t, d.Close())
		})
	}
}

func TestAPowerCutLosesOnlyUnsyncedData(t *testing.T) {
	const size = 100 * blockSize
	onEachFileSystem(t, func(t *testing.T, d *Disk) {
		f, err := os.Create(filepath.Join(d.Dir, "file"))
		require.NoError(t, err)
		fill := func(letter string) {
			_, err := f.WriteAt(bytes.Repeat([]byte(letter), size), 0)
			require.NoError(t, err)
		}
		fill("s")
		require.NoError(t, d.Sync())
		fill("c") // reaches the write cache of the disk
		err = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
		require.NoError(t, err)
		fill("p") // stays in the page cache
		require.NoError(t, d.CutPower())
		require.Error(t, f.Sync())
		require.NoError(t, f.Close())
		require.NoError(t, d.PowerOn())

		got, err := os.ReadFile(f.Name())
		require.NoError(t, err)
		synced, cached := bytes.Count(got, []byte("s")), bytes.Count(got, []byte("c"))
		require.Equal(t, size, synced+cached)
		require.NotZero(t, synced)
		require.NotZero(t, cached)
	})
}

func TestTheModelLimitsFiles(t *testing.T) {
	onEachFileSystem(t, func(t *testing.T, d *Disk) {
		require.NoError(t, d.SetModel(Poor))
		before, err := d.Counters()
		require.NoError(t, err)
		began, content := time.Now(), make([]byte, Poor.BytesPerSecond)
		require.NoError(t, os.WriteFile(filepath.Join(d.Dir, "file"), content, 0o600))
		require.NoError(t, d.Sync())
		require.Greater(t, time.Since(began), time.Second-burst)
		after, err := d.Counters()
		require.NoError(t, err)
		require.InEpsilon(t, len(content), after.Written-before.Written, 0.02)
	})
}

func TestSyncsAreDelayed(t *testing.T) {
	d, err := lab.NewDisk(SlowSyncs)
	require.NoError(t, err)
	for call, delay := range map[string]time.Duration{"fsync": 5 * burst, "fdatasync": 9 * burst} {
		require.NoError(t, d.SetModel(Model{Sync: delay}))
		began := time.Now()
		require.NoError(t, d.Launch(func() error {
			return runTool("dd", "if=/dev/zero", "of="+d.Dir+"/file", "count=1", "conv="+call)
		}))
		require.Greater(t, time.Since(began), delay)
	}
	require.NoError(t, d.Close())
}
