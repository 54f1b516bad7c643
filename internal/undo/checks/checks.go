// Package checks decides which objects of Kubernetes an undo may write. An undo writes below the
// API server, so nothing else checks them. See docs/decisions/undo.md#checks-for-kubernetes.
package checks

import (
	"strings"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// Value is what a key holds. Kind is empty if it is missing, encrypted or damaged.
type Value struct {
	kube.Object
	Form kube.Form // empty if the key is missing
	// Held outlasts the body, for a Cluster that keeps only the metadata.
	Held []kube.Allocation
}

// Read decodes a value. nil stands for a missing key.
func Read(value []byte) Value {
	if value == nil {
		return Value{}
	}
	return Value{Object: kube.Decode(value), Form: kube.FormOf(value)}
}

// Exists reports whether there is a key.
func (v Value) Exists() bool { return v.Form != "" }

// Stays reports whether the object exists, and is not known to be in deletion.
func (v Value) Stays() bool { return v.Exists() && !v.Deleting }

func (v Value) hidden() bool { return v.Exists() && v.Kind == "" }

// Change is one write of an undo.
type Change struct {
	Key  kube.Key
	Old  Value // is written; missing if the undo deletes the key
	Live Value // is replaced
	// SameKey is set if the key was not deleted since. Then encrypted values are of one object.
	SameKey bool
}

// Cluster has the facts beside one change. It changes nothing.
type Cluster interface {
	// Before returns an object at the moment of the undo.
	Before(kube.Key) Value
	// Live returns it as it is now.
	Live(kube.Key) Value
	// After returns it as it will be after the undo.
	After(kube.Key) Value
	// Uses reports whether a live object of a folder has a form, or exists at all if that is empty.
	Uses(folder string, form kube.Form) bool
	// Restarted is false only if the API servers are certainly the processes of the moment.
	Restarted() bool
	// HasOwner reports whether an owner of an object stays after the undo.
	HasOwner(of kube.Key, owner kube.Owner) bool
	// Dependents returns the objects that belong to a UID after the undo, also through others.
	Dependents(uid string) []kube.Key
	// Finished reports whether the history has the end of a Job or a Pod.
	Finished(k kube.Key, uid string) bool
	// Rival returns another object of the same kind that has an allocation after the undo.
	Rival(of kube.Key, a kube.Allocation) (kube.Key, bool)
	// All returns the live and the planned objects of a folder.
	All(folder string) []kube.Key
	// Foreign reports whether the old objects seem to be those of another cluster.
	Foreign() bool
	// Command returns `cairn kube VERB` for objects of the same source. It names the moment of the
	// first one, or else lets the command find the moments.
	Command(verb string, withMoment bool, objects ...kube.Key) string
}

// Verdict says what happens to a change.
type Verdict int

// These are the verdicts.
const (
	Write  Verdict = iota // with a warning, if the finding has a text
	Skip                  // the result is right without the change
	Refuse                // the change would do harm, so the undo stays incomplete
)

// Subject stands for the names of the objects in a text. So equal findings can share a line.
const Subject = "OBJECT"

// Exclusion stands for the way to leave an object out, which only the reader's program knows.
const Exclusion = "EXCLUSION"

// Finding is the result of a check.
type Finding struct {
	Verdict Verdict
	Text    string
	MayEnd  bool // it is no failure if Kubernetes deletes the object again
}

func find(v Verdict, parts ...string) []Finding {
	return []Finding{{Verdict: v, Text: strings.Join(parts, "")}}
}

// table has all checks. One without a folder is for each kind.
var table = []struct {
	folder string
	check  func(Change, Cluster) []Finding
}{
	// Can today's API server read it?
	{"", readableForm},
	{"", builtInVersion},
	{"", customVersion},
	{kube.Definitions, keepsStoredVersions},
	{"", hasBackends},
	// What does it displace?
	{"", startsNoDeletion},
	{kube.Claims, displacedClaim},
	{"", displacedOwner},
	{kube.StatefulSets, keepsReplicas},
	{kube.StatefulSets, resetsHidden},
	{kube.Claims, resetsHidden},
	{kube.Volumes, keepsVolume},
	{kube.Leases, keepsHolder},
	{"", keepsClusterState},
	// Would the API server make the same update?
	{"", staysInLimits},
	{"", needsConversion},
	{"", keepsStatus},
	// Will it be collected again?
	{"", wasDeleting},
	{"", hasNamespace},
	{"", hasOwner},
	// Does it still have what the cluster had given to it?
	{"", keepsAllocations},
	{kube.Services, reservesNodePorts},
	{kube.Claims, findsVolume},
	{"", hasClaims},
	// What will it start?
	{kube.Jobs, startsJob},
	{kube.CronJobs, startsCronJob},
	{kube.Pods, startsPod},
	{"", grantsAccess},
	{"", revivesRelease},
}

// Judge returns the finding that leaves a change out, or else all findings.
func Judge(c Change, in Cluster) (all []Finding) {
	for _, row := range table {
		if row.folder != "" && row.folder != c.Key.Folder {
			continue
		}
		for _, f := range row.check(c, in) {
			if f.Verdict != Write {
				return []Finding{f}
			}
			all = append(all, f)
		}
	}
	return all
}

// JudgeAlone is Judge for a user who may not read the other objects. It lets only a readable object
// pass that displaces no other one.
func JudgeAlone(c Change) []Finding {
	const why = "this user may not read all objects of Kubernetes"
	if found := keepsHolder(c, nil); found != nil {
		return found
	}
	if c.Old.Kind == "" || c.displaces() || c.Key.Folder == kube.Volumes ||
		startsNoDeletion(c, nil) != nil || keepsReplicas(c, nil) != nil || c.refusedField() != "" {
		return find(Refuse, Subject, ": the change may do harm, and cairn cannot check that, because ",
			why, ". Repeat the undo as a user who may")
	}
	found := wasDeleting(c, nil)
	if found != nil && found[0].Verdict != Write {
		return found
	}
	found = append(found, keepsStatus(c, nil)...)
	return append(found, find(Write, "cairn cannot check ", Subject, ", because ", why)...)
}
