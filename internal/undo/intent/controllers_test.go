package intent

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

func resetValue(k kube.Key, old, live []byte) []byte {
	value, _ := Reset(k, old, live)
	return value
}

// holds returns an entry of managedFields. The manager may have a subresource after a slash.
func holds(manager, fields string) string {
	name, subresource, _ := strings.Cut(manager, "/")
	return fmt.Sprintf(`{"manager":%q,"subresource":%q,"fieldsV1":%s}`, name, subresource, fields)
}

func TestWhoseFieldsAResetKeeps(t *testing.T) {
	const size, manager = `{"f:spec":{"f:size":{}}}`, "kube-controller-manager"
	for _, c := range []struct {
		oldHolder  string // empty if the old object lacks the field
		liveHolder string
		want       string
	}{
		{"kubectl", "kubectl-edit", "1"},
		{"", "argocd-controller", "<nil>"},
		{"", manager, "2"},
		{"", "operator", "2"},
		{manager, manager, "2"},
		{"operator", "operator", "1"},
		{"kubectl", manager, "1"},
		{"kubectl", manager + "/scale", "2"},
	} {
		old := object("Pool", "a", "", `,"spec":{}`)
		if c.oldHolder != "" {
			old = object("Pool", "a", managedBy(holds(c.oldHolder, size)), `,"spec":{"size":1}`)
		}
		live := object("Pool", "a",
			managedBy(holds(c.liveHolder, size)+","+holds("operator/status", "{}")),
			`,"spec":{"size":2}`)
		got := decode(resetValue(kube.Key{}, old, live))
		require.Equal(t, c.want, fmt.Sprint(got.Map("spec")["size"]), "%+v", c)
	}
}

func TestAControllerStillHoldsTheFinalizerThatItHasAdded(t *testing.T) {
	entry := holds("balancer", `{"f:metadata":{"f:finalizers":{"v:\"later\"":{}}}}`)
	got := resetValue(kube.Key{}, object("Pool", "a", managedBy(byUser), `,"spec":1`),
		object("Pool", "a", `,"finalizers":["later"]`+managedBy(entry), `,"spec":2`))
	require.JSONEq(t, string(object("Pool", "a", `,"finalizers":["later"]`+
		managedBy(byUser+","+entry), `,"spec":1`)), string(got))
}

func TestAVolumeGoesBackToItsOldClaim(t *testing.T) {
	volume := func(claim string) []byte {
		holder := holds("kube-controller-manager", `{"f:spec":{"f:claimRef":{"f:uid":{}}}}`)
		return object("PersistentVolume", "a", managedBy(holder),
			`,"spec":{"claimRef":{"uid":"`+claim+`"}}`)
	}
	got := resetValue(kube.Key{Folder: kube.Volumes}, volume("old"), volume("new"))
	require.Equal(t, volume("old"), got)
}

func TestWhenARemovedFinalizerComesBack(t *testing.T) {
	old := object("Pool", "a", `,"finalizers":["old"]`, `,"spec":1`)
	for _, c := range []struct {
		metadata, spec string
		want           []string
	}{
		{"", "2", nil},
		{"", "1", []string{"old"}},
		{`,"deletionTimestamp":"x","finalizers":["foregroundDeletion","later"]`, "2",
			[]string{"old", "later"}},
	} {
		got := resetValue(kube.Key{}, old, object("Pool", "a", c.metadata, `,"spec":`+c.spec))
		require.Equal(t, c.want, kube.Decode(got).Finalizers, "%+v", c)
	}
}

func TestAResetFollowsTheRulesOfItsKind(t *testing.T) {
	counted := func(count, generation int, template string) []byte {
		return object("DaemonSet", "a", fmt.Sprintf(`,"generation":%d,"annotations":`+
			`{"deprecated.daemonset.template.generation":"%d"}`, generation, count),
			`,"spec":{"template":"`+template+`"}`)
	}
	k := kube.Key{Folder: "daemonsets"}
	require.JSONEq(t, string(counted(3, 6, "good")),
		string(resetValue(k, counted(1, 1, "good"), counted(2, 5, "bad"))))
	require.JSONEq(t, string(counted(3, 6, "good")),
		string(resetValue(k, counted(1, 1, "good"), counted(3, 6, "good"))))

	public := object("Service", "a", "",
		`,"spec":{"type":"LoadBalancer"},"status":{"loadBalancer":{"ingress":[{"ip":"192.0.2.1"}]}}`)
	private := object("Service", "a", "", `,"spec":{}`)
	got := resetValue(kube.Key{Folder: kube.Services}, private, public)
	require.NotContains(t, string(got), "192.0.2.1")
}

func TestTheFieldsOfProtobufAreFoundByTheirNames(t *testing.T) {
	value, err := os.ReadFile("../kube/testdata/replicaset")
	require.NoError(t, err)
	o, whole := kube.Decode(value), decode(value)
	require.Equal(t, whole.Map("spec", "template"), FieldsOf(o)("spec.template"))
	require.Nil(t, FieldsOf(o)("spec.none"))

	noted := o.WithAnnotation("a.io/b", "c")
	require.Equal(t, "c", valueAt(noted, "metadata", "annotations", "a.io/b"))
	require.Equal(t, value, withPartOf(noted, o, "metadata", "annotations", "a.io/b").Value())
	require.Equal(t, value,
		withPartOf(withPartOf(o, o.Blank(), "spec", "replicas"), o, "spec", "replicas").Value())
}

// FuzzResetOfTwoValues checks that no pair of values makes a reset return another object.
func FuzzResetOfTwoValues(f *testing.F) {
	for _, name := range []string{"replicaset", "widget", "volume"} {
		value, err := os.ReadFile("../kube/testdata/" + name)
		require.NoError(f, err)
		live := kube.Decode(value).WithAnnotation("a", "b").WithFinalizers([]string{"c"})
		f.Add(value, live.Value())
	}
	f.Fuzz(func(t *testing.T, old, live []byte) {
		for _, folder := range []string{"daemonsets", kube.Services, kube.Nodes} {
			got := kube.Decode(resetValue(kube.Key{Folder: folder}, old, live))
			require.Equal(t, kube.Decode(old).Kind, got.Kind)
		}
	})
}
