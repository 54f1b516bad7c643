//go:build e2e && linux

package kubernetes

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/manual"
)

// followSection runs the commands of a section of the guide, with pairs of old and new texts.
func (s *site) followSection(heading string, replacements ...string) {
	blocks, _, err := manual.Split(guidePage, heading)
	require.NoError(s.t, err)
	out := ""
	for _, b := range blocks {
		if b.Language == "sh" {
			out = s.shell(strings.NewReplacer(replacements...).Replace(b.Text))
		} else {
			assert.NoError(s.t, b.Check(out))
		}
	}
}

func TestAHelmReleaseComesBack(t *testing.T) {
	s := newSiteOn(t, startEtcd(t))
	helm := os.Getenv("HELM") + " "
	upgrade := helm + "upgrade blog testdata/blog -n blog"
	const uids = "kubectl get -n blog deploy,secret,clusterrole blog -o jsonpath={..uid}"
	s.shell("kubectl create secret generic other") // it shows undo the key of the API server
	s.shell(upgrade + " --install --create-namespace")
	s.shell(upgrade)
	want := s.shell(uids)
	s.shell(helm + "uninstall blog -n blog")

	moment := regexp.MustCompile(`--at rev:\d+`).FindString(s.shell("cairn kube history -n blog"))
	s.followSection(helmSection, "--at rev:511", moment, "helm ", helm)

	require.Equal(t, want, s.shell(uids))
	s.shell(upgrade)
}

func TestATerminatingVolumeIsBoundAgain(t *testing.T) {
	s := newSiteOn(t, startEtcd(t))
	const show = "kubectl get pvc,pv -n blog"
	s.shell("kubectl create namespace blog")
	s.AwaitText("/api/v1/namespaces/blog/serviceaccounts", `"default"`)
	s.shell("kubectl create -n blog -f testdata/volume.yaml")
	s.AwaitText(in("blog", "persistentvolumeclaims"), `"Bound"`)
	s.shell("kubectl delete -n blog pvc/data pv/blog-data --wait=false")
	require.Equal(t, 2, strings.Count(s.shell(show), "Terminating"))

	s.followSection(volumeSection)
	require.Equal(t, 2, strings.Count(s.shell(show), "Bound"))
}
