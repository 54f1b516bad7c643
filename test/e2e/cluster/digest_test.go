//go:build e2e && unix

package cluster

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/pebble"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A member loses one record that is no v3 key. The members name it, and a heal repairs it.
func TestAllReplicatedStateIsCompared(t *testing.T) {
	t.Parallel()
	g := process.NewGroup(t, 3, "--compact-hash-check-time", "1s")
	good, bad := g.Members[0], g.Members[2]
	ctl := func(m *process.Member, args ...string) string {
		return run(t, append([]string{"ctl", "--endpoints", m.URL(), "--command-timeout",
			testtime.Patience.String()}, args...)...)
	}
	code, _ := v2(t, http.MethodPut, good.URL()+"/v2/keys/lost", "value=v")
	require.Equal(t, http.StatusCreated, code)
	ctl(good, "lease", "grant", "3600")
	ctl(good, "user", "add", "lost", "--no-password")
	ctl(good, "role", "add", "lost")
	g.Agree()
	ctl(g.Leader(), "limit", "set", "--prefix", "lost", "--max-keys", "1")
	id, c := g.Status(bad).Header.MemberId, g.Connect(good)
	for _, space := range []engine.Space{engine.Tree, engine.Lease, engine.AuthUsers,
		engine.AuthRoles, engine.Cluster} {
		g.Agree()
		bad.Stop()
		current, err := os.ReadFile(filepath.Join(bad.Dir, "member", "current"))
		require.NoError(t, err)
		name := regexp.MustCompile(`db\S*`).FindString(string(current)) // a heal changes it
		eng, err := pebble.Open(vfs.OS(), filepath.Join(bad.Dir, "member", name), pebble.Options{})
		require.NoError(t, err)
		b := eng.NewBatch()
		require.NoError(t, eng.Scan(space, nil, nil, func(key, _ []byte) bool {
			if space == engine.Lease || bytes.HasSuffix(key, []byte("lost")) {
				b.Delete(space, key)
			}
			return true
		}))
		require.Equal(t, 1, b.Len(), space.Bucket())
		require.NoError(t, eng.Commit(b))
		require.NoError(t, eng.Flush())
		require.NoError(t, eng.Close())

		bad.Start()
		testtime.Until(t, fmt.Sprint("the alarm for ", space.Bucket()), func() bool {
			r, err := c.AlarmList(t.Context())
			return err == nil && len(r.Alarms) == 1 && r.Alarms[0].MemberID == id
		})
		ctl(bad, "member", "heal")
		require.Empty(t, ctl(good, "alarm", "list"))
	}
}
