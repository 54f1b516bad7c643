package intent

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// FuzzReset checks on real values that a reset to the same value changes nothing.
func FuzzReset(f *testing.F) {
	for _, name := range []string{"replicaset", "replicaset.deflated", "widget", "widget.cbor",
		"volume", "secret"} {
		value, err := os.ReadFile("../kube/testdata/" + name)
		require.NoError(f, err)
		f.Add(value)
		require.Equal(f, value, resetValue(kube.Key{}, value, value), name)
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		old, reset := kube.Decode(value), kube.Decode(resetValue(kube.Key{}, value, value))
		require.Equal(t, old.Metadata(), reset.Metadata())
		k := kube.Key{Folder: "statefulsets"}
		require.Equal(t, old.MountedClaims(k), reset.MountedClaims(k))
	})
}

func TestAResetKeepsABindingButNotATerminatingStatus(t *testing.T) {
	for _, c := range []struct{ folder, kind, liveMetadata, old, live, want string }{
		{kube.Claims, "PersistentVolumeClaim", "", "", `,"spec":{"volumeName":"v"}`, `"v"`},
		{kube.Volumes, "PersistentVolume", "", "", `,"spec":{"claimRef":{"uid":"c"}}`, `"c"`},
		{kube.Volumes, "PersistentVolume", "", `,"status":{"phase":"Bound"}`,
			`,"status":{"phase":"Released"}`, "Bound"},
		{kube.Namespaces, "Namespace", `,"deletionTimestamp":"x"`, `,"status":{"phase":"Active"}`,
			`,"status":{"phase":"Terminating"}`, "Active"},
	} {
		got := resetValue(kube.Key{Folder: c.folder}, object(c.kind, "a", "", c.old),
			object(c.kind, "a", c.liveMetadata, c.live))
		require.Contains(t, string(got), c.want)
	}
}

func TestAResetDefinitionListsTheVersionThatItWillStore(t *testing.T) {
	definition := func(versions, stored string) []byte {
		return object("CustomResourceDefinition", "a", "",
			`,"spec":{"versions":[`+versions+`]},"status":{"storedVersions":[`+stored+`]}`)
	}
	got := resetValue(kube.Key{Folder: kube.Definitions},
		definition(`{"name":"v1","storage":true},{"name":"v2"}`, `"v1"`),
		definition(`{"name":"v2"},{"name":"v3","storage":true}`, `"v2","v3"`))
	require.Equal(t, []string{"v1", "v2"}, kube.Decode(got).StoredVersions())
}

func TestAResetNodeKeepsTheTaintsOfItsState(t *testing.T) {
	node := func(own, other string) []byte {
		return object("Node", "a", "",
			`,"spec":{"taints":[{"key":"`+other+`"},{"key":"node.kubernetes.io/`+own+`"}]}`)
	}
	got := resetValue(kube.Key{Folder: kube.Nodes}, node("unreachable", "gpu"),
		node("disk-pressure", "wrong"))
	require.JSONEq(t, string(node("disk-pressure", "gpu")), string(got))
}

func TestAResetCopiesNoBytesThatAreNoFittingStatus(t *testing.T) {
	// In a ConfigMap, the number of the status is that of binaryData.
	const settings = "k8s\x00\n\x0f\n\x02v1\x12\x09ConfigMap\x12\x07\n\x00\x1a\x03\n\x01"
	old := []byte(settings + "a")
	require.Equal(t, "ConfigMap", kube.Decode(old).Kind)
	require.Equal(t, old, resetValue(kube.Key{}, old, []byte(settings+"b")))

	old, err := os.ReadFile("../kube/testdata/volume")
	require.NoError(t, err)
	inJSON := decode(old).JSON()
	require.Equal(t, old, resetValue(kube.Key{}, old, inJSON))
	require.Equal(t, inJSON, resetValue(kube.Key{}, inJSON, old))
}
