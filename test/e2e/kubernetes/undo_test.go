//go:build e2e && linux

package kubernetes

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/controlplane"
	"github.com/cairn-kv/cairn/test/manual"
	"github.com/cairn-kv/cairn/test/process"
)

var only = flag.String("shops", "", "run only the namespaces that match this expression")

func TestMain(m *testing.M) {
	if os.Getenv("KUBERNETES") == "" {
		fmt.Println("SKIP: use `.ci/run recovery`")
		return
	}
	os.Exit(process.Main(m))
}

const (
	guidePage    = "../../../docs/guide/undo-kubernetes.md"
	managerLease = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/" +
		"kube-controller-manager"
	bindings = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
)

// These sections of the guide have tests of their own. TestObjectsByTheirNames runs all others.
const (
	namespaceSection = "## Bring back a namespace"
	helmSection      = "## Undo a helm uninstall"
	volumeSection    = "## A volume hangs in Terminating"
)

// site is three members, a control plane, and the shell of their administrator.
type site struct {
	*controlplane.Plane
	t           *testing.T
	ctx         context.Context
	endpoints   string
	members     *process.Group
	env         []string
	stopManager func()
	encrypted   bool // its Secrets are
}

func newSite(t *testing.T) *site {
	members := process.NewGroup(t, 3, "--history-keep=24h", "--heartbeat-interval=100",
		"--election-timeout=1000")
	var urls []string
	for _, m := range members.Members {
		urls = append(urls, m.URL())
	}
	s := newSiteOn(t, urls...)
	s.members = members
	return s
}

// newSiteOn starts the control plane on a store that runs.
func newSiteOn(t *testing.T, urls ...string) *site {
	s := startSite(t, urls, "--encryption-provider-config", controlplane.File(t, encryption))
	s.encrypted = true
	return s
}

// startSite takes further flags of the API server.
func startSite(t *testing.T, urls []string, flags ...string) *site {
	s := &site{t: t, ctx: t.Context(), endpoints: strings.Join(urls, ",")}
	s.Plane = controlplane.Start(s.ctx, t, process.FreeAddr(t), urls, flags...)
	s.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "widgets.example.com", "",
		widgetDefinition)
	s.AwaitText(in("default", "widgets"), "items")
	s.stopManager = s.StartManager(true)
	home := t.TempDir()
	require.NoError(t, os.Symlink(process.Binary, filepath.Join(home, "cairn")))
	require.NoError(t, os.Symlink(process.Binary, filepath.Join(home, "kubectl-cairn")))
	s.env = []string{"PATH=" + home + ":" + os.Getenv("KUBERNETES"), "HOME=" + home,
		"KUBECONFIG=" + s.Kubeconfig, "ETCDCTL_ENDPOINTS=" + s.endpoints}
	return s
}

func (s *site) command(script string) *exec.Cmd {
	cmd := exec.CommandContext(s.ctx, "bash", "-ec", script)
	cmd.Env = s.env
	return cmd
}

func (s *site) shell(script string) string {
	s.t.Helper()
	began := time.Now()
	out, err := s.command(script).CombinedOutput()
	require.NoError(s.t, err, "%s\n%s", script, out)
	s.t.Logf("%s (%.0f s)\n%s", script, time.Since(began).Seconds(), out[max(0, len(out)-1500):])
	// The guide uses the default endpoint, which a printed command does not name.
	return strings.ReplaceAll(string(out), " --endpoints "+s.endpoints, "")
}

// followGuide runs the commands that need no snapshot. The page shows the output for shop.
func (s *site) followGuide(ns string) (out string) {
	blocks, _, err := manual.Split(guidePage, namespaceSection)
	require.NoError(s.t, err)
	snapshotBlocks, _, err := manual.Split(guidePage, snapshotSections...)
	require.NoError(s.t, err)
	out = s.shell("cairn history /registry/namespaces/ --prefix --deleted")
	last := ""
	for _, b := range blocks[:len(blocks)-len(snapshotBlocks)] {
		if b.Language == "sh" {
			last = s.shell(strings.ReplaceAll(b.Text, "shop", ns))
			out += last
		} else if ns == "shop" {
			require.NoError(s.t, b.Check(last))
		}
	}
	out += s.shell("cairn history /registry/ --prefix --no-noise --since 5m --limit 10")
	out += s.shell("cairn top --namespaces --once")
	require.Contains(s.t, out, "(Namespace "+ns+": deletion began)")
	require.Contains(s.t, out, "To undo the last deletion: cairn kube undo namespaces/"+ns+
		" --previewed rev:")
	require.Regexp(s.t, `(?m)^ `+ns+` +\d{3} `, out, "top")
	require.NotContains(s.t, out, "/registry/leases/")
	return out
}

// A run has a namespace of its own, whose deletion the running controller manager has seen.
var runs = []struct {
	namespace   string
	terminating bool // finalizers hold it
	undo        func(s *site, ns string, number int)
}{
	{"shop", false, func(s *site, ns string, _ int) {
		out, err := s.command("cairn kube undo --yes ns/" + ns).CombinedOutput()
		require.Error(s.t, err)
		require.Contains(s.t, string(out), "kube-controller-manager is running")
		require.True(s.t, s.isGone("/api/v1/namespaces/"+ns))
		require.NotRegexp(s.t, "is taken|the volume", s.followGuide(ns))
		s.AwaitText("/api/v1/persistentvolumes/"+ns, `"Bound"`)
	}},
	{"shop-terminating", true, func(s *site, ns string, _ int) {
		require.Regexp(s.t, ` 100 +1  secrets`, s.followGuide(ns))
	}},
	{"shop-killed", false, func(s *site, ns string, _ int) {
		undo := s.command("exec cairn kube undo --yes --pause-controllers ns/" + ns)
		require.NoError(s.t, undo.Start())
		s.AwaitText(managerLease, "cairn-undo")
		require.NoError(s.t, undo.Process.Kill())
		require.Error(s.t, undo.Wait())
		killed := time.Now()
		s.Await("the end of the pause", func() bool {
			return !strings.Contains(string(s.must(http.MethodGet, managerLease, "")), "cairn-undo")
		})
		s.t.Logf("the pause has ended %.0f s after the kill", time.Since(killed).Seconds())
		s.followGuide(ns)
	}},
	{"shop-taken", false, func(s *site, ns string, number int) {
		s.shell("kubectl delete persistentvolume " + ns)
		s.create(in("default", "services"), "rival", "", fmt.Sprintf(service, number))
		out := s.shell("! cairn kube undo --yes --pause-controllers ns/" + ns)
		for _, what := range []string{"address 10.0.0.", "node port 300"} {
			require.Contains(s.t, out, fmt.Sprint(what, number, " is taken by services/rival"))
		}
		s.shell(refusalStep.FindStringSubmatch(out)[1] + " --yes") // the claim with its volume
		s.AwaitText(in(ns, "persistentvolumeclaims"), `"Bound"`)
		s.shell("kubectl delete service rival; cairn kube undo svc/web --yes -n " + ns)
	}},
	{"shop-restarted", false, func(s *site, ns string, _ int) {
		for _, m := range s.members.Members {
			m.Stop()
			m.Start()
		}
		s.followGuide(ns)
	}},
	{"shop-by-hand", false, func(s *site, ns string, _ int) {
		s.stopManager()
		s.shell("cairn kube undo --yes ns/" + ns)
		s.stopManager = s.StartManager(true)
	}},
}

// lose deletes a namespace and two unrelated objects, and compacts the history.
func (s *site) lose(ns string, terminating bool) {
	s.shell(strings.ReplaceAll(`kubectl create secret generic NS
kubectl create clusterrolebinding NS --clusterrole cluster-admin --user revoked
kubectl delete namespace NS --wait=false
kubectl delete secret/NS clusterrolebinding/NS`, "NS", ns))
	if path := "/api/v1/namespaces/" + ns; terminating {
		s.AwaitText(path, "example.com/held in 2")
	} else {
		s.Await("the end of "+ns, func() bool { return s.isGone(path) })
	}
	s.shell(fmt.Sprint("cairn ctl compaction --physical ",
		s.members.Status(s.members.Leader()).Header.Revision))
}

func TestDeletedNamespacesComeBack(t *testing.T) {
	s := newSite(t)
	want := map[string]map[string]object{}
	for i, run := range runs {
		ns := run.namespace
		if !regexp.MustCompile(*only).MatchString(ns) {
			continue
		}
		if s.openShop(ns, 10+i); run.terminating {
			for _, resource := range []string{"configmaps", "secrets"} {
				s.create(in(ns, resource), "held", `"finalizers": ["example.com/held"],`, `"data": {}`)
			}
		}
		want[ns] = s.objects(ns)
		require.Greater(t, len(want[ns]), 300)
		require.Contains(t, s.shell("cairn history --values /registry/secrets/"+ns+"/app0-0"),
			"encrypted")
		s.lose(ns, run.terminating)
		run.undo(s, ns, 10+i)
		s.awaitPods(ns)
		require.Equal(t, want[ns], s.objects(ns))
	}
	// The garbage collector works, and has a minute to delete something.
	owner := s.create(in("default", "widgets"), "owner", "", widget)
	s.create(in("default", "configmaps"), "owned", owner, `"data": {}`)
	s.must(http.MethodDelete, in("default", "widgets")+"/owner", "")
	s.Await("the collector",
		func() bool { return s.isGone(in("default", "configmaps") + "/owned") })
	time.Sleep(time.Minute) // real time: the controllers get a chance to do harm
	for ns, objects := range want {
		require.Equal(t, objects, s.objects(ns))
		require.True(t, s.isGone(bindings+"/"+ns) && s.isGone(in("default", "secrets")+"/"+ns))
		t.Logf("%s has all %d objects", ns, len(objects))
	}
}
