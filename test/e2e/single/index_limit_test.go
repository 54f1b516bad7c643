//go:build e2e && linux

package single

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/test/process"
)

// writeUntilFull overwrites so many keys in turn, until the member refuses that.
func writeUntilFull(ctx context.Context, c *clientv3.Client, keys int) error {
	const writers, perTxn = 4, 100
	value := strings.Repeat("v", 100)
	var all errgroup.Group
	for w := range writers {
		all.Go(func() error {
			for n := w * perTxn; n < 5_000_000; n += writers * perTxn {
				puts := make([]clientv3.Op, perTxn)
				for i := range puts {
					puts[i] = clientv3.OpPut(fmt.Sprintf("/registry/key/%09d", (n+i)%keys), value)
				}
				_, err := c.Txn(ctx).Then(puts...).Commit()
				if err != nil {
					return err
				}
			}
			return errors.New("the member takes all writes")
		})
	}
	return all.Wait()
}

// Nobody compacts, and the values compress so well that the quota is far away.
func TestAForgottenCompactionStaysWithinTheMemory(t *testing.T) {
	shapes := []int{100_000}
	if *long {
		shapes = []int{100, 100_000, 500_000}
	}
	for _, keys := range shapes {
		t.Run(fmt.Sprint(keys, " keys"), func(t *testing.T) { outgrowMemory(t, keys) })
	}
}

func outgrowMemory(t *testing.T, keys int) {
	m := process.StartSingle(t, "--memory-limit", fmt.Sprint(limitMiB, "MiB"))
	c, ctx := m.Connect(), t.Context()
	staysBelow := func(mib int64, step string) {
		memory, err := m.Memory()
		require.NoError(t, err)
		t.Logf("%s: peak %d MiB", step, memory.Peak>>20)
		assert.Less(t, memory.Peak>>20, mib, step)
		require.NoError(t, m.ResetPeak())
	}
	cairn := func(args ...string) (string, error) {
		out, err := exec.CommandContext(ctx, process.Binary,
			append(args, "--endpoints", m.Client)...).CombinedOutput()
		return string(out), err
	}
	require.ErrorIs(t, writeUntilFull(ctx, c, keys), rpctypes.ErrNoSpace)
	staysBelow(limitMiB, "writes")
	require.Contains(t, m.Out.String(), "the index fills the memory")
	for _, command := range []string{"status", "doctor"} {
		out, err := cairn(command)
		require.Error(t, err)
		require.Regexp(t, `(?s)NOSPACE.*index uses 10\d % of the memory.*compact, or give`, out)
	}

	m.Kill()
	m.Start()
	c = m.Connect()
	_, err := c.Put(ctx, "k", "v")
	require.ErrorIs(t, err, rpctypes.ErrNoSpace)
	staysBelow(limitMiB, "restart")

	backup := filepath.Join(t.TempDir(), "backup")
	out, err := cairn("snapshot", "save", backup)
	require.NoError(t, err, out)
	staysBelow(limitMiB, "backup")

	now, err := c.Get(ctx, "k")
	require.NoError(t, err)
	for _, command := range []string{
		fmt.Sprintf("compaction %d --physical --command-timeout 1h", now.Header.Revision),
		"alarm disarm",
	} {
		out, err := cairn(strings.Fields(command)...)
		require.NoError(t, err, out)
	}
	_, err = c.Put(ctx, "k", "v")
	require.NoError(t, err)
	staysBelow(limitMiB, "compaction")

	if *long {
		// A restored member has no saved index. It reads all records, and exceeds its limit.
		m.Stop()
		require.NoError(t, os.RemoveAll(m.Dir))
		out, err := exec.CommandContext(ctx, process.Binary, "restore", backup, "--data-dir",
			m.Dir).CombinedOutput()
		require.NoError(t, err, "%s", out)
		m.Start()
		staysBelow(limitMiB*3/2, "start after a restore")
	}
}
