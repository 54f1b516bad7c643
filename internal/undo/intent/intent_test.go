package intent

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// object returns a value whose UID is its name.
func object(kind, name, metadata, rest string) []byte {
	return fmt.Appendf(nil, `{"apiVersion":"v1","kind":%q,"metadata":{"name":%q,"uid":%[2]q,`+
		`"namespace":"shop"%s}%s}`, kind, name, metadata, rest)
}

func ownedBy(uid string) string {
	return `,"ownerReferences":[{"controller":true,"uid":"` + uid + `"}]`
}

func managedBy(entries string) string { return `,"managedFields":[` + entries + `]` }

const (
	byUser       = `{"manager":"kubectl","time":"1"}`
	byController = `{"manager":"kube-controller-manager","time":"2"}`
	byAutoscaler = `{"manager":"kube-controller-manager","subresource":"scale"}`
)

func TestADeletionNamesItsCause(t *testing.T) {
	const automanaged = `,"labels":{"kube-aggregator.kubernetes.io/automanaged":"true"}`
	var tracker Tracker
	for i, c := range []struct {
		key, kind, metadata, rest string
		cause                     string // empty if the deletion is automatic
	}{
		{"services/specs/shop/web", "Service", "", "", "web"},
		{"ipaddresses/10.0.0.1", "IPAddress", "", "", ""},
		{"services/endpoints/shop/web", "Endpoints", managedBy(byUser), "", "specs/shop/web"},
		{"services/endpoints/shop/api", "Endpoints", managedBy(byController), "", ""},
		{kube.APIServices + "/v1.example.com", "APIService", automanaged, "", ""},
		{kube.APIServices + "/v1.metrics", "APIService", "", "", "v1.metrics"},
		{"leases/shop/l", "Lease", "", "", ""},
		{"pods/shop/replica", "Pod", ownedBy("set"), "", ""},
		{"persistentvolumeclaims/shop/scratch", "Claim", ownedBy("replica"), "", ""},
		{"pods/shop/alone", "Pod", "", "", "alone"},
		{"persistentvolumeclaims/shop/data", "Claim", ownedBy("set"), "", "data"},
		{"persistentvolumes/v", "Volume", "", `,"spec":{"claimRef":{"uid":"data"}}`, "data"},
		{"minions/node", "Node", managedBy(`{"manager":"kubelet"}`), "", "node"},
		{"jobs/shop/done", "Job", "", `,"spec":{"ttlSecondsAfterFinished":1},` +
			`"status":{"conditions":[{"type":"Complete","status":"True"}]}`, ""},
		{"serviceaccounts/shop/bot", "ServiceAccount", "", "", "bot"},
		{"secrets/shop/token", "Secret",
			`,"annotations":{"kubernetes.io/service-account.uid":"bot"}`, "", "bot"},
	} {
		v := tracker.Add(Change{Revision: int64(2 + i), Key: "/registry/" + c.key, Deleted: true,
			Before: object(c.kind, filepath.Base(c.key), c.metadata, c.rest)})
		require.Equal(t, c.cause == "", v.Automatic, c.key)
		require.True(t, strings.HasSuffix(v.Deletion.Key, c.cause), c.key)
	}
}

func TestWhoHasChangedAnObject(t *testing.T) {
	const one, two = `,"spec":{"replicas":1}`, `,"spec":{"replicas":2}`
	const both = byUser + "," + byController
	for name, c := range map[string]struct {
		before, after, rest string
		automatic           bool
	}{
		"status":      {"", "", one + `,"status":{"ready":1}`, true},
		"note":        {"", `,"annotations":{"deployment.kubernetes.io/revision":"2"}`, one, true},
		"finalizer":   {`,"finalizers":["a"]`, "", one, true},
		"controller":  {managedBy(byUser), managedBy(both), two, true},
		"autoscaler":  {managedBy(byAutoscaler), managedBy(byAutoscaler), two, true},
		"user":        {managedBy(byAutoscaler), managedBy(byUser), two, false},
		"same second": {managedBy(both), managedBy(both), two, false},
		"new field": {managedBy(byController),
			managedBy(`{"fieldsV1":{"f:spec":{}},` + byController[1:]), two, true},
		"undo":  {"", managedBy(`{"manager":"k3s","subresource":"status"}`), two, false},
		"label": {"", `,"labels":{"a":"b"}`, one, false},
	} {
		for _, folder := range []string{"deployments", "example.com/apps"} {
			tracker := Tracker{root: kube.DefaultRoot}
			v := tracker.Add(Change{Revision: 2, Key: tracker.root.Key(folder, "shop", "web"),
				Before: object("App", "web", `,"generation":1`+c.before, one),
				After:  object("App", "web", `,"generation":1`+c.after, c.rest)})
			require.Equal(t, c.automatic, v.Automatic, name)
		}
	}
}

func TestAnOperatorIsNoUser(t *testing.T) {
	const status, owner = `"subresource":"status"`, `"fieldsV1":{"f:metadata":{"f:ownerReferences":{}}}`
	for _, c := range []struct {
		writer, other, role, metadata, part string
		automatic                           bool
	}{
		{"operator", "operator", status, "", "spec", true},
		{"operator", "operator", owner, ownedBy("db"), "spec", true},
		{"operator", "operator", owner, ownedBy("db"), "data", false},
		{"operator", "operator", owner, "", "spec", false},
		{"helm", "operator", status, "", "spec", false},
		{"kubectl-patch", "kubectl-patch", status, "", "spec", false},
	} {
		version := func(n int) []byte {
			entries := fmt.Sprintf(`{"manager":%q,%s},{"manager":%q,"time":"%d"}`,
				c.other, c.role, c.writer, n)
			return object("App", "web", c.metadata+managedBy(entries),
				fmt.Sprintf(`,%q:{"a":%d}`, c.part, n))
		}
		require.Equal(t, c.automatic, isOwnWrite(kube.Key{}, version(1), version(2)), c)
	}
}

func TestOnlyTheKeysOfAnAPIServerHaveARoot(t *testing.T) {
	for key, want := range map[string]kube.Root{"/registry/pods/shop/web": "/registry/",
		"/a/b/example.com/widgets/shop/web": "/a/b/", "app/pods/shop/web": "",
		"/app/files/web": ""} {
		require.Equal(t, want, RootOf(key, object("Pod", "web", "", "")), key)
	}
	require.Empty(t, RootOf("/registry/events/shop/web", []byte("plain")))
}

// Operators write the status of large objects all the time, and a timeline reads each write.
func BenchmarkStatusOfACustomResource(b *testing.B) {
	items := strings.Repeat(`{"name":"some-resource","state":"Synced"},`, 100)
	version := func(n int) []byte {
		return object("App", "web",
			`,"generation":1`+managedBy(`{"manager":"operator","fieldsV1":[`+items+`0]}`),
			fmt.Sprintf(`,"spec":{"a":1},"status":{"items":[%s%d]}`, strings.Repeat(items, 4), n))
	}
	c := Change{Key: "/registry/example.com/apps/shop/web", Before: version(1), After: version(2)}
	b.SetBytes(int64(len(c.After)))
	var tracker Tracker
	for b.Loop() {
		require.True(b, tracker.Add(c).Automatic)
	}
}
