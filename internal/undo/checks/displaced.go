package checks

import (
	"cmp"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// displaces reports whether the live object may be another one than the old one.
func (c Change) displaces() bool {
	return c.Live.Exists() && (c.Live.UID != c.Old.UID || c.Live.hidden() && !c.SameKey)
}

func startsNoDeletion(c Change, _ Cluster) []Finding {
	if c.Old.Deleting && c.Live.Stays() {
		return find(Refuse, Subject, ": the old object was being deleted, so Kubernetes would ",
			"delete the live one. Name an earlier moment")
	}
	return nil
}

// endangered says why the end of a live claim would destroy data, or returns "".
func endangered(claim Value, in Cluster) string {
	if claim.hidden() {
		return "the live claim is encrypted, so its volume is not known. Set that volume to Retain, " +
			"delete the claim, and repeat the undo"
	}
	if claim.Volume() == "" {
		return ""
	}
	safe := func(volume Value) bool {
		_, retained := volume.Claim()
		return retained || !volume.Exists()
	}
	// An undo is not atomic: Kubernetes may see the claim change before the volume.
	key := kube.Key{Folder: kube.Volumes, Name: claim.Volume()}
	if safe(in.Live(key)) && safe(in.After(key)) {
		return ""
	}
	return "Kubernetes would delete the volume " + claim.Volume() + ", which is in use. To keep " +
		"it, run this, and repeat the undo: kubectl patch persistentvolume " +
		words.ShellWord(claim.Volume()) + " -p " +
		patchWord(words.LocalShell, `{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}`)
}

func displacedClaim(c Change, in Cluster) []Finding {
	if !c.displaces() {
		return nil
	}
	old := ""
	if c.Old.Volume() != "" {
		old = " (its old volume is " + c.Old.Volume() + ")"
	}
	if why := endangered(c.Live, in); why != "" {
		return find(Refuse, Subject, old, ": ", why)
	}
	if c.Live.Volume() == "" {
		return nil
	}
	return find(Write, Subject, old, " gives up the volume ", c.Live.Volume(), ". Its Pods use that ",
		"until you delete them")
}

// Kept returns what the user must know of an object that has changed, and that the undo leaves.
func Kept(c Change) []Finding {
	if old := c.Old.Volume(); c.Key.Folder == kube.Claims && old != "" && old != c.Live.Volume() {
		return find(Write, Subject, " was created again, and has the volume ",
			cmp.Or(c.Live.Volume(), "(none)"), ". The old data were on the volume ", old)
	}
	return nil
}

// displacedOwner follows the garbage collector, which deletes what a replaced object has owned.
func displacedOwner(c Change, in Cluster) []Finding {
	if !c.displaces() {
		return nil
	}
	if c.Live.hidden() || encryptsAll(kube.Claims, in) {
		if c.Key.Kind().OnlyData {
			return nil // they own no volumes
		}
		return find(Refuse, Subject, ": the live object or the claims are encrypted, so cairn cannot ",
			"tell what Kubernetes would delete with it. Delete it with kubectl, and repeat the undo")
	}
	lost := in.Dependents(c.Live.UID)
	for _, k := range lost {
		why := ""
		switch k.Folder {
		case kube.Claims:
			why = endangered(in.Live(k), in)
		case kube.Namespaces, kube.Definitions, kube.Volumes:
			why = "Kubernetes would delete that with all that it holds. Remove its ownerReferences, " +
				"and repeat the undo"
		}
		if why != "" {
			return find(Refuse, Subject, ": the live object owns ", k.String(), ", and ", why)
		}
	}
	if lost == nil {
		return nil
	}
	return find(Write, "Kubernetes deletes the objects that belong to the live ", Subject)
}

// resetsHidden covers what the other checks cannot see in an encrypted claim or StatefulSet: an
// owner that is gone, or fewer replicas. In a namespace that is being deleted, the live object
// would end anyway.
func resetsHidden(c Change, in Cluster) []Finding {
	namespace := kube.Key{Folder: kube.Namespaces, Name: c.Key.Namespace}
	if !c.Old.hidden() || !c.Live.Exists() || in.Live(namespace).Deleting {
		return nil
	}
	return find(Refuse, Subject, ": the old object is encrypted, so cairn cannot tell whether ",
		"Kubernetes would then delete a claim that is in use. Change the live object with kubectl")
}

// keepsReplicas covers a StatefulSet that deletes the claims of the replicas which it loses.
func keepsReplicas(c Change, _ Cluster) []Finding {
	switch {
	case !c.Old.Exists() || !c.Live.Exists():
		return nil
	case c.Old.DeletesScaledClaims() && c.Live.hidden():
		return find(Refuse, Subject, ": the live object is encrypted, and may have more replicas, ",
			"whose claims Kubernetes would delete. Change it with kubectl")
	case c.Old.DeletesScaledClaims() && c.Old.Replicas() < c.Live.Replicas():
		return find(Refuse, Subject, ": the old object has fewer replicas, and its whenScaled is ",
			"Delete, so Kubernetes would delete claims that are in use. If you want that, scale it ",
			"down with kubectl, and repeat the undo")
	}
	return nil
}

// keepsVolume covers a PersistentVolume itself. Kubernetes deletes the data of one whose claim is
// gone, unless its policy is Retain.
func keepsVolume(c Change, in Cluster) []Finding {
	bound := func(volume Value) bool {
		uid, _ := volume.Claim()
		return uid != "" && in.After(volume.ClaimKey()).UID == uid
	}
	oldClaim, retained := c.Old.Claim()
	liveClaim, _ := c.Live.Claim()
	switch {
	case c.Old.hidden() || c.Live.hidden():
		return find(Refuse, Subject, ": the value is encrypted, so its claim and its reclaim policy ",
			"are not known. Change the volume with kubectl")
	case liveClaim != oldClaim && bound(c.Live):
		return find(Refuse, Subject, ": ", c.Live.ClaimKey().String(), " uses it now. Delete that ",
			"claim first, after you have set the volume to Retain")
	case oldClaim != "" && !retained && (!bound(c.Old) || in.After(c.Old.ClaimKey()).Deleting):
		return find(Refuse, Subject, ": its claim is gone or is being deleted, so Kubernetes would ",
			"delete its data. Bring back ", c.Old.ClaimKey().String(), " in namespace ",
			c.Old.ClaimKey().Namespace, " first")
	case c.Old.Released() && !retained: // a provisioner does not look for the claim
		return find(Refuse, Subject, ": it was Released at that moment, and its policy was not Retain, ",
			"so its provisioner would delete its data. Name a moment before the deletion of its claim")
	case oldClaim != "" && !retained && !c.Live.Exists():
		return find(Write, "the data of ", Subject, " may be gone. An undo brings back only the object")
	}
	return nil
}

// keepsHolder covers the elections of Kubernetes. A leader goes on for some seconds after it has
// lost its Lease, while the next one can take that at once.
func keepsHolder(c Change, _ Cluster) []Finding {
	if c.Live.Kind != "Lease" || !c.Live.Stays() {
		return nil
	}
	holder, _ := c.Live.Holder()
	oldHolder, _ := c.Old.Holder()
	if holder == "" || holder == oldHolder {
		return nil
	}
	return find(Skip, Subject, ": another program holds it now, so the change could make two ",
		"leaders. If you need the change, use kubectl")
}

// keepsClusterState covers what only the API server writes. An old bitmap would free addresses and
// ports that are in use. With a foreign identity, the next undo would trust the foreign source.
func keepsClusterState(c Change, in Cluster) []Finding {
	switch {
	case !c.Live.Exists():
	case c.Key.Folder == kube.NodePortMap.Folder,
		c.Key == kube.SystemNamespace && c.Old.Exists() && in.Foreign():
		return find(Skip, Subject, ": the API server maintains it for the present cluster")
	}
	return nil
}
