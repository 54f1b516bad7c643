package cairnctl

import (
	"context"
	"fmt"
	"path"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/cli/kube"
	"github.com/cairn-kv/cairn/test/testtime"
)

// These tests play Kubernetes. test/e2e/kubernetes has a real one.

const (
	deletionMark = `,"deletionTimestamp":"2026-01-01T00:00:00Z"`
	managerLease = "leases/kube-system/kube-controller-manager"
	undoShop     = "undo --namespace shop"
)

// store writes an object whose UID is its key.
func (m *member) store(key, kind, metadata, spec string) {
	m.put(0, "/registry/"+key, fmt.Sprintf(
		`{"apiVersion":"v1","kind":%q,"metadata":{"name":%q,"uid":%q%s},"spec":{%s}}`,
		kind, path.Base(key), key, metadata, spec))
}

func ownedBy(key string) string {
	return `,"ownerReferences":[{"controller":true,"uid":"` + key + `"}]`
}

// loseShop leaves a namespace in Terminating, and returns the keys that an undo must lead to.
func (m *member) loseShop() map[string]string {
	m.store("namespaces/shop", "Namespace", "", "")
	m.store("example.com/widgets/shop/w", "Widget", "", "")
	m.store("pods/shop/alone", "Pod", "", "")
	m.store("services/specs/shop/web", "Service", "", `"ports":[{"nodePort":30001}]`)
	m.store("services/specs/shop2/rival", "Service", "", `"ports":[{"nodePort":30001}]`)
	m.store("persistentvolumeclaims/shop/data", "PersistentVolumeClaim", "", `"volumeName":"v"`)
	m.put(0, "/registry/secrets/shop/held", "k8s:enc:1")
	want := m.all()
	m.store("pods/shop/owned", "Pod", ownedBy("example.com/widgets/shop/w"), "")
	m.store("resourceclaims/shop/gpu", "ResourceClaim", ownedBy("pods/shop/owned"), "")
	m.store("configmaps/shop/gpu", "ConfigMap", ownedBy("resourceclaims/shop/gpu"), "")
	m.store("events/shop/e", "Event", "", "")
	m.store("clusterrolebindings/shop", "ClusterRoleBinding", "", "")
	m.store("namespaces/shop", "Namespace", deletionMark, "")
	for _, prefix := range []string{"c", "e", "p", "r", "services/specs/shop/"} {
		m.ok("del --prefix /registry/" + prefix)
	}
	m.put(0, "/registry/secrets/shop/held", "k8s:enc:2")
	m.store("namespaces/shop", "Namespace", deletionMark, `"later":1`)
	m.compact()
	return want
}

func TestUndoOfANamespace(t *testing.T) {
	m := startMember(t, withLocalHistory)
	want := m.loseShop()
	history := m.ok("history --namespace shop --no-noise")
	require.Regexp(t, ` 14 .*\(Namespace shop: deletion began\)\n(.*\n)*.* is being deleted`, history)
	require.NotRegexp(t, "events|shop2", history)
	stdout, stderr := m.run(0, "", adviceIn(history))
	require.Contains(t, stdout, `rev:14.
BRING BACK  RESET  KIND
         0      1  namespaces
         1      0  persistentvolumeclaims
         1      0  pods
         0      1  secrets
         1      0  services
         1      0  widgets.example.com
6 objects from rev:13.
Left out, because Kubernetes makes new ones: 1 configmaps, 1 events, 1 pods, 1 resourceclaims.
Nothing was written.`)
	require.Regexp(t, "(?s)widgets.example.com is gone.*30001 of services/web is taken by "+
		"services/rival.*volume v of persistentvolumeclaims/data is gone", stderr)
	for line, text := range map[string]string{
		adviceIn(stdout):          "has no Lease",
		undoShop + "2":            "found no start of a deletion",
		undoShop + " --at rev:1":  "did not exist",
		undoShop + " --at rev:14": "was being deleted already",
	} {
		_, stderr := m.run(1, "", line)
		require.Regexp(t, text+".*\nnothing was written", stderr)
	}
	require.Contains(t, m.ok(undoShop+" --yes --include */pods/*"), "Done: 2 objects.")
	_, stderr = m.run(1, "", undoShop+" --yes")
	require.Contains(t, stderr, "exists again")
	rest := adviceIn(stderr) + " --yes"
	require.Contains(t, m.ok(rest), "Done: 4 objects.")
	require.Equal(t, want, m.all())
	m.put(0, "/registry/secrets/shop/held", "k8s:enc:3")
	require.Regexp(t, "(?s)Nothing to bring back.*Left alone: 1 object", m.ok(rest))
	require.Regexp(t, `NAMESPACE .*\n shop +5 .*\n shop2 +1 .*\n all others +1 `,
		m.ok("member top --namespaces --once"))
	require.Contains(t, m.ok("member top --once"), " persistentvolumeclaims/ ")
}

func TestUndoOfANamespaceFromAnArchive(t *testing.T) {
	dir := t.TempDir()
	m := startMember(t, func(c *cairn.Config) {
		c.Archive.URL, c.Archive.KeyFile, c.Archive.Every = dir, "none", 10*time.Millisecond
	})
	dump := func(args ...string) (string, bool) { // without a cluster
		p, out, _ := program(t, nil, "", append(args, "--archive", dir)...)
		p.Short = []string{"dump"}
		ok := p.Run() == 0
		return out.String(), ok
	}
	require.Eventually(t, func() bool { _, ok := dump(""); return ok }, testtime.Patience,
		10*time.Millisecond)
	want := m.loseShop()
	_, stderr := m.run(1, "", undoShop)
	require.Contains(t, stderr, "runs without --history-keep")
	m.ok(undoShop + " --yes --archive " + dir)
	require.Equal(t, want, m.all())
	now, _ := m.run(0, "", "dump --namespace shop")
	then, _ := dump("--namespace", "shop", "--at", "rev:8")
	require.Equal(t, now, then)
}

func TestHistoryAdvisesTheMomentBeforeTheMark(t *testing.T) {
	m := startMember(t)
	m.store("pods/shop/a", "Pod", "", "")
	want := m.all()
	for _, ends := range []bool{false, true} {
		if m.store("pods/shop/a", "Pod", deletionMark, ""); ends {
			m.ok("del /registry/pods/shop/a")
		}
		m.ok(adviceIn(m.ok("history /registry/ --prefix --deleted")) + " --yes")
		require.Equal(t, want, m.all())
	}
}

func TestPauseOfTheControllers(t *testing.T) {
	m := startMember(t, withLocalHistory)
	m.loseShop()
	lead := func() { m.store(managerLease, "Lease", "", `"holderIdentity":"manager"`) }
	holder := func() string {
		name, _ := kube.Decode([]byte(m.all()["/registry/"+managerLease])).Holder()
		return name
	}
	// fails runs an undo beside a manager. long takes the place of each wait for a whole Lease.
	fails := func(flags string, long func(context.Context) error) string {
		m.sleep = func(ctx context.Context, d time.Duration) error {
			if d == usualLease {
				return long(ctx)
			}
			if holder() != pauseHolder {
				lead()
			}
			return clock.Sleep(ctx, time.Millisecond) // real time: it only saves work
		}
		_, stderr := m.run(1, "", undoShop+" --yes"+flags)
		return stderr
	}
	const pause = " --pause-controllers"
	lead()
	before := m.all()
	require.Contains(t, fails("", nil), "kube-controller-manager is running")
	require.Contains(t, fails(pause, func(context.Context) error {
		require.Equal(t, pauseHolder, holder())
		return context.Canceled
	}), "nothing was written")
	require.Equal(t, before, m.all())
	require.Contains(t, fails(pause, func(ctx context.Context) error {
		lead()
		<-ctx.Done()
		return ctx.Err()
	}), "somebody else has changed the Lease")
	require.Equal(t, before, m.all())

	m.store(managerLease, "Lease", "", `"holderIdentity":"cairn-undo"`) // of a command that has died
	require.Contains(t, fails(pause, func(ctx context.Context) error {
		if holder() == "manager" {
			m.store("pods/shop/alone", "Pod", deletionMark, "")
			return nil
		}
		_, err := m.Delete(ctx, "/registry/secrets/shop/held") // the deletion goes on
		return err
	}), "missing: /registry/pods/shop/alone\nError: wrote 6 objects, but another program")
	require.Equal(t, "k8s:enc:1", m.all()["/registry/secrets/shop/held"])
}

func TestPauseOutlastsALostResponse(t *testing.T) {
	m := startMember(t)
	m.store(managerLease, "Lease", "", `"holderIdentity":"manager"`)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	writes := 0
	u, _ := m.spoiledUndo(selection{}, 0, func() error {
		if writes++; writes == 2 {
			return context.DeadlineExceeded
		} else if writes == 4 {
			cancel()
		}
		return nil
	})
	u.Sleep = func(ctx context.Context, _ time.Duration) error { return ctx.Err() }
	manager := &controllerManager{app: u.app, client: m.Client, key: "/registry/" + managerLease}
	_, err := manager.take(ctx)
	require.NoError(t, err)
	require.NoError(t, manager.renew(ctx))
	require.Equal(t, 4, writes)
}

func TestUndoDoubtsAnEncryptedObjectThatChangesMeanwhile(t *testing.T) {
	m := startMember(t, withLocalHistory)
	m.store("namespaces/shop", "Namespace", "", "")
	for i := range 60 { // they fill the first txn
		m.store(fmt.Sprint("pods/shop/p", i), "Pod", "", "")
	}
	want := m.loseShop()
	u, _ := m.spoiledUndo(selection{prefix: "/registry/", namespace: "shop"}, 74, func() error {
		m.ok("put /registry/secrets/shop/held k8s:enc:3")
		return nil
	})
	err := u.runNamespace(t.Context(), m.Client)
	require.ErrorContains(t, err, "may still be Terminating")
	require.Contains(t, m.ok(adviceIn(err.Error())), "Done: 1 object.")
	require.Equal(t, want, m.all())
}
