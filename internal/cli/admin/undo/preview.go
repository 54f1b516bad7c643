package undo

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/cli/admin/past"
	"github.com/cairn-kv/cairn/internal/cli/frame/layout"
	planner "github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/undo/kube"
	"github.com/cairn-kv/cairn/internal/undo/kube/manifest"
)

// maxIncludes bounds the keys in one printed line.
const maxIncludes = 128

// leaseNotes are the lines about keys that running programs own.
var leaseNotes = map[planner.Reason]string{
	planner.Lock:      "Left alone: %s belongs to a lock or an election.",
	planner.Instance:  "Left alone: %s registers an instance of a service.",
	planner.Claim:     "Left alone: %s belongs to the workers of a queue.",
	planner.Finished:  "Left alone: %s is a task that a worker has finished, or set aside.",
	planner.NoSetting: "Left alone: %s is a task, a drain mark or the record of a job.",
	planner.Leased:    "Left alone: %s has got a lease since, so a program owns it.",
	planner.Released:  "Left alone: %s had a lease, and its owner may have let it go.",
}

// show counts a decision of the planner, and prints it.
func (u *undo) show(s planner.Step) error {
	switch s.Left {
	case "":
		u.showWrite(s)
	case planner.LeaseEnded:
		u.found.expired++
		u.noteLeft(u.found.expired, "Left alone: the lease of %s has ended.", words.Shown(s.Key))
	case planner.ChangedLater:
		u.found.later++
		u.noteLeft(u.found.later, "Left alone: %s was %s.", words.Shown(s.Key), u.laterWords())
	case planner.LastCopy:
		u.showLastCopy(s)
	case planner.NotChosen:
		if s.Action == planner.Delete {
			u.found.created++
		} else {
			u.found.changed++
		}
	case planner.Released:
		if len(u.found.released) < maxIncludes {
			u.found.released = append(u.found.released, s.Key)
		}
		fallthrough
	case planner.Lock, planner.Instance, planner.Claim, planner.Finished, planner.NoSetting,
		planner.Leased:
		u.found.owned++
		u.noteLease(leaseNotes[s.Left], s.Key)
	}
	return nil
}

// noteLeft prints the line about the nth key that is left alone for one reason.
func (u *undo) noteLeft(n int64, format string, args ...any) {
	if u.listAll || n <= previewLines {
		u.progress.Clear()
		u.Note(format, args...)
	}
}

func (u *undo) showLastCopy(s planner.Step) {
	u.found.lastCopies++
	if len(u.found.copies) < maxIncludes {
		u.found.copies = append(u.found.copies, s.Key)
	}
	origin := "a key that this user may not read"
	if s.Origin != "" {
		origin = words.Shown(s.Origin)
	}
	u.noteLeft(u.found.lastCopies, "Left alone: %s has the last copy of the value of %s, which "+
		"this undo does not bring back.", words.Shown(s.Key), origin)
}

func (u *undo) summarizeLeft() {
	more := max(0, u.found.later-previewLines) + max(0, u.found.lastCopies-previewLines)
	if more > 0 && !u.listAll {
		u.Note("Not named: %s that the undo leaves alone (--list names all).",
			words.Counted(more, "more key"))
	}
	if u.found.copies != nil {
		u.Note("To give up such a value, run this undo once more with:%s",
			past.IncludeFlags(u.found.copies))
	}
}

// nameConflicts names the keys that the writes have left alone.
func (u *undo) nameConflicts() error {
	var n int64
	return bulk.EachKey(u.plan.Refused.Keys(), func(kv *client.KeyValue) error {
		n++
		u.noteLeft(n, "Left alone: %s, because of a write during the undo.",
			words.Shown(string(kv.Key)))
		return nil
	})
}

func (u *undo) showWrite(s planner.Step) {
	mark, count := '+', &u.found.deleted
	switch s.Action {
	case planner.Delete:
		mark, count = '-', &u.found.created
	case planner.Reset:
		mark, count = '~', &u.found.reset
	}
	*count++
	u.found.sampleWrite(s.Key)
	if !u.ofObjects && (u.listAll || u.plan.Writes.Count < previewLines) {
		u.progress.Clear()
		size := int64(len(cmp.Or(s.Old, s.Now).Value))
		u.Say("%c %s  %s", mark, words.Shown(s.Key), words.Size(size))
		if u.values {
			u.showValues(s)
		}
	}
	switch {
	case s.Action == planner.Reset && s.Lease != s.Old.Lease:
		u.noteLease("Warning: %s keeps its present lease, and expires with it.", s.Key)
	case s.Action == planner.BringBack && s.Lease != 0 && !kube.IsStored(s.Old.Value):
		u.noteLease("Warning: %s comes back with its lease. A lock is then held again, and an "+
			"instance is registered again.", s.Key)
	}
}

func (u *undo) noteLease(format, key string) {
	u.found.leaseNotes++
	if u.listAll || u.found.leaseNotes <= previewLines {
		u.progress.Clear()
		u.Note(format, words.Shown(key))
	}
}

func (u *undo) summarizeLeases() {
	more := max(0, u.found.leaseNotes-previewLines) + max(0, u.found.expired-previewLines)
	if more > 0 && !u.listAll {
		u.Note("Not named: %s with a lease (--list names all).", words.Counted(more, "more key"))
	}
	if u.found.released != nil {
		u.Note("If their owners still need them, run this undo once more with:%s",
			past.IncludeFlags(u.found.released))
	}
	if u.found.owned > int64(len(u.found.released)) && !u.Exact {
		u.Note("To write the key of a running program, name it with --exact or --include.")
	}
}

// report prints the findings that the user has not seen yet.
func (u *undo) report() {
	wording := planner.Wording{ListAll: u.listAll, ListHint: " (--list names all)",
		Exclusion: "use --exclude"}
	for _, line := range u.plan.Findings(wording) {
		if !slices.Contains(u.reported, line) {
			u.reported = append(u.reported, line)
			u.Note("%s", line)
		}
	}
}

// incomplete returns an error if the checks have refused objects.
func (u *undo) incomplete() error {
	if u.plan.Refusals() == 0 || !u.yes {
		return nil
	}
	return fmt.Errorf(`left out %s. The lines "Left out:" say why, and what to do`,
		words.Counted(u.plan.Refusals(), "object"))
}

// warnOfWhole prints the planner's caution, with the command that heeds it.
func (u *undo) warnOfWhole() {
	c, found := u.plan.Caution()
	if !found {
		return
	}
	moment := fmt.Sprint(" --at rev:", u.Revision)
	cascade := past.KubeUndoLine(c.Root, []kube.Key{c.Top}, moment+" --cascade"+u.sourceFlags)
	switch {
	case c.HiddenOwners && kube.ValidNamespace(c.Top.Name):
		u.Note("Warning: some of these objects are encrypted. If they come back with their "+
			"owners, the garbage collector may delete them again. To prevent that: %s",
			past.NamespaceLine(c.Root, []string{c.Top.Name}, moment+u.sourceFlags))
	case c.Top.IsNamespace() && kube.ValidNamespace(c.Top.Name):
		u.Note("Warning: these keys have a namespace of Kubernetes. To bring it back whole, and "+
			"nothing else: %s", past.NamespaceLine(c.Root, []string{c.Top.Name},
			u.Backup.MomentFlag(u.Revision)+u.sourceFlags))
	case c.Top.Folder == kube.Definitions:
		u.Note("Warning: these keys have a CRD. To bring it back with its objects, and nothing "+
			"else: %s", cascade)
	default:
		u.Note("Warning: some of these objects come back with their owners. The garbage collector "+
			"may delete them again. To prevent that, undo the owner: %s", cascade)
	}
}

// showValues prints a diff of an object of Kubernetes or of a value with several lines, and both
// values of any other key.
func (u *undo) showValues(s planner.Step) {
	now, old := s.Now.GetValue(), s.Old.GetValue()
	if past.IsObject(s.Key, now) || past.IsObject(s.Key, old) {
		for _, line := range manifest.Diff(now, old) {
			u.Say("    %s", line)
		}
		return
	}
	if layout.HaveLines(now, old) {
		for _, line := range layout.Diff(now, old) {
			u.Say("    %s", line)
		}
		return
	}
	if s.Now != nil {
		u.Say("    now:   %s", words.Shown(string(now)))
	}
	if s.Old != nil {
		u.Say("    after: %s", words.Shown(string(old)))
	}
}
