package intent

import (
	"bytes"

	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// Reset returns the value that takes a live object back to what a person had written, as "kubectl
// apply" would. What the controllers have written since stays, and the rules of the API server for
// an update apply. A real API server judges the result in TestTheAPIServerJudgesEachReset.
//
// kept names what stays although the user may expect it to go back.
func Reset(k kube.Key, oldValue, liveValue []byte) (value []byte, kept []string) {
	old, live := kube.Decode(oldValue), kube.Decode(liveValue)
	// A Node that has registered again is still the same machine.
	if old.Kind == "" || old.Kind != live.Kind || (old.UID != live.UID && k.Folder != kube.Nodes) {
		return oldValue, nil
	}

	next, kept := withWorkOfControllers(old, live, k.Kind().Update.Shared)
	if keepsStatus(k, old, live) {
		next = next.WithStatusOf(live)
	}
	switch k.Folder {
	case kube.Definitions:
		next = next.WithFittingStoredVersions()
	case kube.Nodes:
		next = next.WithTaintsOf(live, ownTaint().MatchString)
	case kube.Volumes:
		next = next.WithBindingOf(live)
	}
	next = asUpdate(k.Kind().Update, next, live)

	if bytes.Equal(next.Value(), old.Value()) {
		return oldValue, kept
	}
	return next.Value(), kept
}

func keepsStatus(k kube.Key, old, live kube.Object) bool {
	hasStatus, _ := manifest.HasStatus(old.APIVersion, old.Kind)
	switch {
	case !CanKeepStatus(old, live):
		return false
	case old.IsProtobuf() && !hasStatus:
		return false // the number of the status belongs to another field
	case live.Deleting && (k.HoldsObjects() || k.Folder == kube.Pods):
		return false // their status is a part of the deletion, and no controller would take it back
	case k.Folder == kube.Volumes && live.Released():
		return false // with this status and the old policy Delete, its provisioner deletes the data
	}
	return true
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
