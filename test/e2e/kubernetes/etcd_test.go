//go:build e2e && linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/manual"
	"github.com/cairn-kv/cairn/test/process"
)

// startEtcd returns the client URL of a real etcd.
func startEtcd(t *testing.T) string {
	program := os.Getenv("ETCD_PROGRAM")
	if program == "" {
		var err error
		program, err = process.Link("../../../compat", "./cmd/etcd", "GOWORK=off")
		require.NoError(t, err)
	}
	url, etcd := "http://"+process.FreeAddr(t), &process.Server{}
	require.NoError(t, etcd.Exec(program, "--data-dir", t.TempDir(), "--listen-client-urls", url,
		"--advertise-client-urls", url, "--listen-peer-urls", "http://"+process.FreeAddr(t)))
	t.Cleanup(etcd.End)
	return url
}

// compat/files runs the first sections of the page.
func TestANamespaceComesBackFromASnapshotOfEtcd(t *testing.T) {
	blocks, err := manual.Read("../../../docs/guide/undo-etcd.md")
	require.NoError(t, err)
	blocks = blocks[slices.IndexFunc(blocks, func(b manual.Block) bool {
		return strings.Contains(b.Text, "--namespace")
	}):]
	s := newSiteOn(t, startEtcd(t))
	s.openShop("shop", 10)
	want := s.objects("shop")
	s.shell(`kubectl create secret generic revoked
cairn snapshot save ~/snapshot.db
kubectl delete secret revoked
kubectl create secret generic later
kubectl delete namespace shop`)
	var now struct{ Header struct{ Revision int64 } }
	require.NoError(t, json.Unmarshal([]byte(s.shell("cairn get none -w json")), &now))
	s.shell(fmt.Sprint("cairn ctl compaction --physical ", now.Header.Revision))
	require.Contains(t, s.shell("! cairn undo --namespace shop"),
		": cairn undo --namespace shop --backup FILE\n")

	out := ""
	for _, b := range blocks {
		if b.Language == "sh" {
			out = s.shell("cd; " + b.Text)
			require.NotContains(t, out, "another cluster")
		} else {
			require.NoError(t, b.Check(out))
		}
	}
	s.awaitPods("shop")
	require.Equal(t, want, s.objects("shop"))
	require.Equal(t, "secret/later\n", s.shell("kubectl get secrets -o name"))
}
