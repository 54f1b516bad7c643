package intent

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// FuzzReset checks on real values that a reset edits nothing but the status and the generation.
func FuzzReset(f *testing.F) {
	for _, name := range []string{"replicaset", "replicaset.deflated", "widget", "widget.cbor",
		"volume", "secret"} {
		value, err := os.ReadFile("../kube/testdata/" + name)
		require.NoError(f, err)
		f.Add(value)
		if before := decode(value).Map("metadata")["generation"]; before != nil {
			after := Reset(kube.Key{}, value, value)
			require.Equal(f, "1 2", fmt.Sprintf("%v %v", before,
				decode(after).Map("metadata")["generation"]), name)
			require.True(f, SameContent(value, after), name)
		}
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		old, reset := kube.Decode(value), kube.Decode(Reset(kube.Key{}, value, value))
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
		got := Reset(kube.Key{Folder: c.folder}, object(c.kind, "a", "", c.old),
			object(c.kind, "a", c.liveMetadata, c.live))
		require.Contains(t, string(got), c.want)
	}
}
