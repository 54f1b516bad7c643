package intent

import (
	"bytes"

	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// Reset returns the value that takes a live object back to what a person had written, as "kubectl
// apply" would. What the cluster has observed or assigned stays, and the generation rises, so that
// each controller acts.
func Reset(k kube.Key, oldValue, liveValue []byte) []byte {
	old, live := kube.Decode(oldValue), kube.Decode(liveValue)
	// A Node that has registered again is still the same machine.
	if old.Kind == "" || old.Kind != live.Kind || (old.UID != live.UID && k.Folder != kube.Nodes) {
		return oldValue
	}

	next := old.WithAssignmentsOf(live).WithGenerationAbove(live)
	hasStatus, _ := manifest.HasStatus(old.APIVersion, old.Kind)
	switch {
	case !CanKeepStatus(old, live):
	case old.IsProtobuf() && !hasStatus:
	case live.Deleting && (k.HoldsObjects() || k.Folder == "pods"):
		// Their status is a part of the deletion, and no controller would take it back.
	case k.Folder == kube.Volumes && live.Released():
		// With this status and the old policy Delete, its provisioner would delete the data.
	default:
		next = next.WithStatusOf(live)
	}

	switch k.Folder {
	case kube.Definitions:
		next = next.WithFittingStoredVersions()
	case kube.Nodes:
		next = next.WithTaintsOf(live, ownTaint.MatchString)
	}

	if bytes.Equal(next.Value(), old.Value()) {
		return oldValue
	}
	return next.Value()
}

// CanKeepStatus reports whether the bytes of a live status fit into an old object.
func CanKeepStatus(old, live kube.Object) bool {
	_, known := manifest.HasStatus(old.APIVersion, old.Kind)
	return old.Kind != "" && old.APIVersion == live.APIVersion &&
		old.IsProtobuf() == live.IsProtobuf() && (known || !old.IsProtobuf())
}

// CanCancelDeletion reports whether a live object is Terminating, and is whole without its mark.
// Kubernetes takes nothing from a claim or a volume while it waits for their users.
func CanCancelDeletion(k kube.Key, live []byte) bool {
	return (k.Folder == kube.Claims || k.Folder == kube.Volumes) && kube.Decode(live).Deleting
}
