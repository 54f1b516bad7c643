package checks

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/undo/intent"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// wasDeleting covers a version with a deletionTimestamp. A namespace or a CRD would take its
// objects with it. Another object may be held by a finalizer for long, and is of use until then.
func wasDeleting(c Change, _ Cluster) []Finding {
	if !c.Old.Deleting {
		return nil
	}
	verdict := Write
	if c.Key.IsNamespace() || c.Key.Folder == kube.Definitions {
		verdict = Refuse
	}
	return find(verdict, Subject, ": at that moment, Kubernetes was deleting it already, and ",
		"would go on. Name a moment before the deletion began")
}

func hasNamespace(c Change, in Cluster) []Finding {
	k := kube.Key{Folder: kube.Namespaces, Name: c.Key.Namespace}
	if !c.Old.Exists() || k.Name == "" || in.After(k).Stays() || !in.Uses(kube.Namespaces, "") {
		return nil
	}
	return find(Refuse, Subject, ": the namespace ", k.Name, " is gone, or is being deleted. ",
		"Bring it back first")
}

// hasOwner follows the garbage collector, which deletes an object when all its owners are gone.
func hasOwner(c Change, in Cluster) []Finding {
	stays := func(o kube.Owner) bool { return in.HasOwner(c.Key, o) }
	if len(c.Old.Owners) == 0 || slices.ContainsFunc(c.Old.Owners, stays) {
		return nil
	}
	owner := c.Old.Owners[0]
	return find(Refuse, Subject, ": the owner ", owner.Kind, " ", owner.Name, " is gone or was ",
		"created again, so Kubernetes would delete what it has owned. Bring back the old owner first")
}

// hasRun returns a finding if a Job or a Pod has finished since the moment.
func hasRun(c Change, in Cluster) []Finding {
	if c.Live.UID == c.Old.UID && c.Live.Finished() || in.Finished(c.Key, c.Old.UID) {
		return find(Skip, Subject, ": finished after that moment, and would run a second time")
	}
	return nil
}

// goesOn reports whether a Job or a CronJob is active, and keeps its status.
func (c Change) goesOn() bool {
	return c.Live.Stays() && !c.displaces() && !c.Live.Suspended() &&
		intent.CanKeepStatus(c.Old.Object, c.Live.Object)
}

func startsJob(c Change, in Cluster) []Finding {
	job := c.Old
	mayEnd := Finding{MayEnd: job.Expires() || job.Controlled()} // a CronJob keeps only a few
	switch {
	case job.hidden():
		return find(Refuse, Subject, ": the value is encrypted, so the Job may have finished, and ",
			"could run a second time. If you need it, create it again with kubectl")
	case !job.Exists() || job.Finished():
		return []Finding{mayEnd}
	}
	if found := hasRun(c, in); found != nil || job.Suspended() || c.goesOn() {
		return found
	}
	return append(find(Write, Subject, " will start again: the history shows no end. To prevent ",
		"that, ", Exclusion), mayEnd)
}

func startsCronJob(c Change, _ Cluster) []Finding {
	if !c.Old.Exists() || c.Old.Suspended() || c.goesOn() {
		return nil
	}
	return find(Write, Subject, " may start a Job at once, for a time that has passed since that moment")
}

func startsPod(c Change, in Cluster) []Finding {
	pod := c.Old
	if !pod.Exists() || pod.Finished() ||
		c.Live.UID == pod.UID && c.Live.Stays() && !c.Live.Finished() {
		return nil
	}
	policy := pod.RestartPolicy()
	switch {
	case pod.hidden():
		return find(Write, Subject, " may run again. The value is encrypted, so cairn cannot tell")
	case pod.Node() != "" && !in.After(kube.Key{Folder: kube.Nodes, Name: pod.Node()}).Exists():
		return find(Refuse, Subject, ": the node ", pod.Node(), " is gone, so Kubernetes would ",
			"delete the Pod. Create it again with kubectl")
	case policy == "Never" && pod.Node() != "":
		return find(Write, Subject, " will not run again, because the restartPolicy is Never. ",
			"Delete it, and create it again with kubectl")
	case policy == "Never" || policy == "OnFailure":
		if found := hasRun(c, in); found != nil {
			return found
		}
		return find(Write, Subject, " will start again: the history shows no end. To prevent ",
			"that, ", Exclusion)
	}
	return nil
}

// grantsAccess is silent if the binding has gone with its namespace: then nobody has revoked it.
func grantsAccess(c Change, in Cluster) []Finding {
	namespace := kube.Key{Folder: kube.Namespaces, Name: c.Key.Namespace}
	if !c.Key.Kind().GrantsAccess || !c.Old.Exists() ||
		namespace.Name != "" && !in.Live(namespace).Stays() {
		return nil
	}
	return find(Write, Subject, " will grant access again. If that was revoked on purpose, ",
		Exclusion)
}

func findsVolume(c Change, in Cluster) []Finding {
	if c.Old.hidden() {
		return find(Write, "the volume of ", Subject, " is not known, because the claim is ",
			"encrypted. Check it yourself")
	}
	if c.Old.Volume() == "" {
		return nil
	}
	key := kube.Key{Folder: kube.Volumes, Name: c.Old.Volume()}
	volume, trouble := in.After(key), ""
	uid, retained := volume.Claim()
	taken := uid != "" && uid != c.Old.UID
	switch {
	case lostRetained(key, in):
		return find(Refuse, Subject, ": its volume ", key.Name, " was deleted, too, but has kept ",
			"its data. Bring back both: ", in.Command("undo", in.Before(key).Stays(), c.Key, key))
	case !volume.Exists():
		trouble = "is gone. The claim will be Lost: restore the data from a backup of the volume"
	case volume.hidden():
		trouble = "is encrypted. Check it yourself"
	case taken:
		trouble = "belongs to another claim now"
	case volume.Deleting || !retained && c.Live.UID != c.Old.UID:
		trouble = "is being deleted or recycled. Its data may be lost"
	default:
		return nil
	}
	if c.displaces() && c.Live.Volume() != "" && (!volume.Stays() || taken) {
		return find(Refuse, Subject, ": its old volume ", key.Name, " is gone or taken, and the live ",
			"claim has the volume ", c.Live.Volume(), ". Restore the data into that one")
	}
	return find(Write, "the volume ", key.Name, " of ", Subject, " ", trouble)
}

// revivesRelease covers the record of a Helm release. Helm cannot upgrade one that has its mark.
func revivesRelease(c Change, _ Cluster) []Finding {
	_, isRecord := kube.RecordOf(c.Key)
	switch {
	case !isRecord:
	case c.Old.ReleaseStatus() == "uninstalling":
		return find(Refuse, Subject, ": Helm had begun to uninstall the release, and could not ",
			"upgrade it. Name an earlier moment, which `cairn kube history -n ", c.Key.Namespace,
			"` finds")
	case c.Old.hidden():
		return find(Write, Subject, ": the record is encrypted. If `helm status` does not show ",
			"the release as deployed afterwards, run `helm rollback`. If the plan lacks objects of ",
			"the release, name them, too")
	}
	return nil
}
