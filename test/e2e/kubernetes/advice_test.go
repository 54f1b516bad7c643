//go:build e2e && linux

package kubernetes

import (
	"bytes"
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
)

// adviceMistakes each have a command that prints the same before the mistake and after its undo.
var adviceMistakes = []struct {
	kubectl string
	noun    string // by which history calls it
	state   string
}{
	{"delete crd widgets.example.com", "deletion", "widget/w -o jsonpath={.metadata.uid}"},
	{"delete service web", "deletion", "service/web -o jsonpath={.metadata.uid}"},
	{"set image deploy/web '*=typo'", "overwrite", "deploy/web -o jsonpath={..image}"},
	{"delete deploy/web", "deletion", "deploy/web -o jsonpath={.metadata.uid}"},
}

// awaitRenewals gives the controllers the time for their own writes. Two calls part two runs.
func (s *site) awaitRenewals() {
	last := ""
	for range 4 {
		s.Await("a renewal", func() bool {
			now, err := s.Call(http.MethodGet, managerLease, "")
			renewed := err == nil && now != last
			last = now
			return renewed
		})
	}
}

// makeAdvisedMistakes leaves it to undo to find each mistake.
func (s *site) makeAdvisedMistakes(undo func(noun string)) {
	s.shell(`kubectl create deployment web --image none
kubectl expose deployment web --port 80
echo '{` + widget + `, "metadata": {"name": "w"}}' | kubectl create -f -`)
	s.AwaitText("/api/v1/namespaces/default/pods", "web-")
	for _, m := range adviceMistakes {
		want := s.shell("kubectl get " + m.state)
		s.shell("kubectl " + m.kubectl)
		s.awaitRenewals()
		undo(m.noun)
		s.awaitRenewals()
		require.Equal(s.t, want, s.shell("kubectl get "+m.state), m.kubectl)
	}
}

func TestHistoryAdvisesWhatTheUserDid(t *testing.T) {
	s := newSiteOn(t, startEtcd(t))
	s.makeAdvisedMistakes(func(noun string) {
		advice := regexp.MustCompile("To undo the last " + noun + ": (.*)").
			FindStringSubmatch(s.shell("cairn history /registry/ --prefix"))
		require.NotNil(t, advice)
		s.shell(advice[1] + " --yes")
	})
}

type timelineRun struct{ Kind, Revisions string }

// pageResponse has the fields of the routes of the page Undo.
type pageResponse struct {
	Runs     []timelineRun
	Steps    []struct{ Key []byte }
	Revision int64
	Command  string
}

func askUndoPage(
	t *testing.T, m *process.Member, route string, fields map[string]any,
) pageResponse {
	body, err := json.Marshal(fields)
	require.NoError(t, err)
	q, err := http.NewRequestWithContext(t.Context(), http.MethodPost, m.URL()+"/ui/undo/"+route,
		bytes.NewReader(body))
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(q)
	require.NoError(t, err)
	defer func() { _ = resp.Body.Close() }()
	require.Equal(t, http.StatusOK, resp.StatusCode)
	var out pageResponse
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&out))
	return out
}

func TestTheTimelineBeginsWithWhatTheUserDid(t *testing.T) {
	m := process.StartSingle(t, "--history-keep=1h")
	s := newSiteOn(t, m.URL())
	undo := func(noun string) {
		newest := askUndoPage(t, m, "runs", nil).Runs[0]
		require.Equal(t, noun, newest.Kind)
		fields := map[string]any{"revisions": newest.Revisions}
		preview := askUndoPage(t, m, "preview", fields)
		if preview.Command != "" {
			s.shell(strings.ReplaceAll(preview.Command+";", ";", " --yes --pause-controllers;"))
			return
		}
		var keys [][]byte
		for _, step := range preview.Steps {
			keys = append(keys, step.Key)
		}
		fields["keys"], fields["seen"] = keys, preview.Revision
		askUndoPage(t, m, "apply", fields)
	}
	s.makeAdvisedMistakes(undo)

	s.shell(`kubectl create namespace shop
kubectl create secret generic db -n shop
kubectl delete namespace shop`)
	undo("deletion")
	require.Contains(t, s.shell("kubectl get namespace/shop secret/db -n shop"), "Active")

	helm := trial{name: "wiki", setup: installWiki + "; helm uninstall wiki"}
	s.setUp(helm)
	undo("deletion")
	_, err := s.runIn(helm, wikiWorks)
	require.NoError(t, err)
}
