//go:build e2e && linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
	"github.com/cairn-kv/cairn/test/manual"
)

func (s *site) stdout(script string) string {
	cmd, stderr := s.command(script), &strings.Builder{}
	cmd.Stderr = stderr
	out, err := cmd.Output()
	require.NoError(s.t, err, "%s\n%s", script, stderr)
	return string(out)
}

// storedKinds returns an argument for all kinds but Events and Leases, which never stand still.
func (s *site) storedKinds() string {
	kinds := strings.Fields(s.stdout("kubectl api-resources --verbs watch -o name"))
	return strings.Join(slices.DeleteFunc(kinds, func(kind string) bool {
		return strings.HasPrefix(kind, "events") || strings.HasPrefix(kind, "leases")
	}), ",")
}

// items returns the objects that a command prints. The store keeps no resourceVersion in them.
func (s *site) items(script string) map[string]manifest.Object {
	var list struct{ Items []manifest.Object }
	require.NoError(s.t, json.Unmarshal([]byte(s.stdout(script)), &list))
	all := map[string]manifest.Object{}
	for _, o := range list.Items {
		metadata := o.Map("metadata")
		delete(metadata, "resourceVersion")
		all[fmt.Sprint(o["kind"], " ", metadata["namespace"], "/", metadata["name"])] = o
	}
	return all
}

func TestObjectsByTheirNames(t *testing.T) {
	s := startSite(t, []string{startEtcd(t)})
	s.shell(createShop)
	s.Await("the shop", s.shopRuns)
	s.followObjectsGuide()
	s.stopManager() // nothing changes any more
	s.Await("the scheduler", func() bool {
		pods := s.stdout("kubectl get pods -n shop -o json")
		return strings.Count(pods, `"PodScheduled"`) == strings.Count(pods, `"kind": "Pod"`)
	})
	s.compareNames()
	kinds := s.storedKinds()
	want, got := s.items("kubectl get -A -o json "+kinds), s.items("cairn kube get -A -o json "+kinds)
	require.Len(t, got, len(want))
	// The API server adds this default when it reads a new claim.
	got["PersistentVolumeClaim shop/data"].Map("status")["phase"] = "Pending"
	for name, o := range want {
		o, _ = o.Creatable() // a Job loses its generated selector
		assert.Equal(t, o, got[name], name)
	}
	t.Logf("compared %d objects with those of kubectl", len(want))
}

// compareNames checks each name and scope that the API server announces.
func (s *site) compareNames() {
	for line := range strings.Lines(s.stdout("kubectl api-resources --verbs watch --no-headers")) {
		columns := strings.Fields(line) // PLURAL [SHORT,...] VERSION NAMESPACED KIND
		n := len(columns)
		names := strings.Join(append(columns[:n-3:n-3], columns[n-1]), ",")
		out, err := s.command("cairn kube get " + names + " none -n shop").CombinedOutput()
		require.Error(s.t, err)
		place := map[string]string{"true": " in shop"}[columns[n-2]]
		assert.Regexp(s.t, `found no `+columns[0]+`[.\w]*/none`+place+"\n", string(out))
		assert.Equal(s.t, 1, strings.Count(string(out), "found no "), "%s", out)
	}
}

func (s *site) followObjectsGuide() {
	_, blocks, err := manual.Split(guidePage, namespaceSection, helmSection, volumeSection)
	require.NoError(s.t, err)
	const show = "kubectl get -n shop deploy/web cm/settings -o jsonpath={..uid}{..pool}"
	want := s.shell(show)
	s.shell("cairn snapshot save ~/snapshot.db")
	s.compact()
	s.shell(`kubectl -n shop delete deploy/web
kubectl -n shop patch cm/settings -p '{"data": {"pool": "100"}}'`)
	s.awaitRenewals() // they tell the time
	out := ""
	for _, b := range blocks {
		if b.Language == "sh" {
			out = s.shell("cd; " + b.Text)
		} else {
			assert.NoError(s.t, b.Check(out))
		}
	}
	require.Equal(s.t, want, s.shell(show))
}
