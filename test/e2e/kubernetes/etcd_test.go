//go:build e2e && linux

package kubernetes

import (
	"os"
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

// snapshotSections are the sections of the guide that read a snapshot.
var snapshotSections = []string{"### Take the namespace from a snapshot"}

func TestANamespaceComesBackFromASnapshotOfEtcd(t *testing.T) {
	blocks, _, err := manual.Split(guidePage, snapshotSections...)
	require.NoError(t, err)
	s := newSiteOn(t, startEtcd(t))
	s.openShop("shop", 10)
	want := s.objects("shop")
	s.shell("kubectl create deployment web --image none")
	const uidOfWeb = "kubectl get deployment web -o jsonpath={.metadata.uid}"
	uid := s.shell(uidOfWeb)
	s.shell(`kubectl create secret generic revoked
cairn snapshot save ~/snapshot.db
kubectl delete deployment web
kubectl delete secret revoked
kubectl create secret generic later
kubectl delete namespace shop`)
	s.compact()
	require.Contains(t, s.shell("! cairn kube undo ns/shop"),
		": cairn kube undo namespaces/shop --backup FILE\n")

	out := ""
	for _, b := range blocks {
		if b.Language == "sh" {
			out = s.shell("cd; " + b.Text)
			require.NotContains(t, out, "another cluster")
		} else {
			require.NoError(t, b.Check(out))
		}
	}
	s.shell("cairn undo /registry/deployments/default/web --exact --backup ~/snapshot.db --yes")
	s.awaitPods("shop")
	require.Equal(t, want, s.objects("shop"))
	require.Equal(t, uid, s.shell(uidOfWeb))
	require.Equal(t, "secret/later\n", s.shell("kubectl get secrets -o name"))
}
