package operator

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// peerHash asks a member for its hash, as another member does. Only a cairn names the compaction.
func peerHash(t *testing.T, m *process.Member, rev int64, compacted string) uint32 {
	q, err := http.NewRequestWithContext(testtime.Context(t), http.MethodGet,
		m.PeerURL()+"/members/hashkv", strings.NewReader(fmt.Sprintf(`{"revision":%d}`, rev)))
	require.NoError(t, err)
	if compacted != "" {
		q.Header.Set("X-Cairn-Compacted", compacted)
	}
	resp, err := http.DefaultClient.Do(q)
	require.NoError(t, err)
	defer func() { require.NoError(t, resp.Body.Close()) }()
	require.Equal(t, http.StatusOK, resp.StatusCode)
	var body struct{ Hash uint32 }
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&body))
	return body.Hash
}

// 0.9.0 leaves the record of a raised revision out of the hash that it tells a cairn.
func TestAnUpgradeAfterARaisedRevisionFindsEqualData(t *testing.T) {
	t.Parallel()
	source := process.StartSingle(t)
	_, err := source.Connect().Put(testtime.Context(t), "key", "value")
	require.NoError(t, err)
	backup := filepath.Join(t.TempDir(), "backup.db")
	run(t, process.Binary, "ctl", "snapshot", "save", backup, "--endpoints", source.URL())

	old, upgraded := process.NewMember(t, "old"), process.NewMember(t, "upgraded")
	old.Program = released(t, "0.9.0")
	g := &process.Group{T: t, Members: []*process.Member{old, upgraded}}
	for _, m := range g.Members {
		require.NoError(t, os.RemoveAll(m.Dir))
		run(t, old.Program, "restore", backup, "--data-dir", m.Dir, "--name", m.Name,
			"--initial-cluster", g.Initial(), "--initial-advertise-peer-urls", m.PeerURL(),
			"--bump-revision", "1000000", "--mark-compacted")
	}
	g.Start()
	c := upgraded.Connect()
	put, err := c.Put(testtime.Context(t), "key", "later")
	require.NoError(t, err)
	rev := put.Header.Revision
	_, err = old.Connect().Get(testtime.Context(t), "key") // it has rev then
	require.NoError(t, err)
	forClients, err := c.HashKV(testtime.Context(t), upgraded.URL(), rev)
	require.NoError(t, err)

	compacted := fmt.Sprint(forClients.CompactRevision)
	forCairns := peerHash(t, upgraded, rev, compacted)
	require.Equal(t, peerHash(t, old, rev, compacted), forCairns)
	require.NotEqual(t, forClients.Hash, forCairns)
	require.Equal(t, forClients.Hash, peerHash(t, upgraded, rev, ""), "for an etcd")

	old.Stop()
	old.Program = ""
	old.Start()
	testtime.Until(t, "etcd's hash among the upgraded members", func() bool {
		return peerHash(t, upgraded, rev, compacted) == forClients.Hash &&
			peerHash(t, old, rev, compacted) == forClients.Hash
	})
}
