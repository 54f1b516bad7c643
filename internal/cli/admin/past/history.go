package past

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/admin/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/cli/frame/layout"
	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/undo"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Revision is what one write has done to the keys of a history.
type Revision struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time,omitzero"`
	User     string    `json:"user,omitempty"`
	Timeline string    `json:"timeline,omitempty"` // set if the history has several
	Put      keySpan   `json:"put,omitzero"`
	Deleted  keySpan   `json:"deleted,omitzero"`
	// Ending is set if there are deleted keys. It may be "unknown".
	Ending endings.Cause `json:"ending,omitempty"`
	// OtherUser is set in the place of a User whose name the caller may not see.
	OtherUser bool `json:"otherUser,omitempty"`
	// Compacted marks one key with which a backup begins. The revision may have done more.
	Compacted bool `json:"compacted,omitempty"`
	// Values is set with --values. It is no larger than one request.
	Values []*client.KeyValue `json:"kvs,omitempty"`
	// Object is set if the only key is an object of Kubernetes.
	Object   *storedObject `json:"object,omitempty"`
	previous [][]byte      // for each of Values that is printed as a diff
	diffed   int           // bytes of previous
	mark     *undo.Mark
	deletion deletion
	lease    int64     // of the deleted keys, as far as the source tells
	latest   time.Time // of the printed revisions up to this one
}

// keySpan sums up any number of keys.
type keySpan struct {
	Keys  int64  `json:"keys"`
	First []byte `json:"first"`
	Last  []byte `json:"last"`
	Bytes int64  `json:"bytes,omitempty"` // of the values
}

func (s *keySpan) add(kv *client.KeyValue) {
	if s.Keys == 0 || bytes.Compare(kv.Key, s.First) < 0 {
		s.First = kv.Key
	}
	if bytes.Compare(kv.Key, s.Last) > 0 {
		s.Last = kv.Key
	}
	s.Keys++
	s.Bytes += int64(len(kv.Value))
}

func (s keySpan) String() string {
	first, last := words.Shown(string(s.First)), words.Shown(string(s.Last))
	if s.Keys == 1 {
		return first
	}
	return fmt.Sprintf("%s: %s ... %s", words.Counted(s.Keys, "key"), first, last)
}

// history is one run of `cairn history`. It groups changes by revision, and prints the last ones.
type history struct {
	*frame.Session
	Selection
	since       archive.At
	start       sinceTime
	archive     archivecmd.Flags
	backup      *Backup
	limit       int
	values      bool
	deletesOnly bool
	undoFlags   string
	noNoise     bool
	kubernetes  bool // the keys may be objects, whose deletion begins with a put
	quiet       bool // no notes
	sink        func(Change) error
	gone        *archive.GoneError // set if the cluster lacks the oldest changes
	previewed   Previewed          // the last revision that the cluster had
	exists      bool               // the key of the last change is there, and is not being deleted
	// noUndo, if set, takes the place of the command that undoes the last deletion.
	noUndo string

	// describe completes a revision before it is printed.
	describe func(*Revision)
	waiting  []*Revision // at most limit, or one; the last one may get more changes
	omitted  int64
	unread   bool      // there may be still older revisions
	printed  *Revision // the last one
	deletion deletion  // the last printed one
	// lastEnding is that of the last printed revision with deleted keys.
	lastEnding endings.Cause

	runs         undo.RunFinder
	runsTimeline string // of the last change in runs
	runsRevision int64
}

func HistoryCommand(a *frame.Session) *cobra.Command {
	h := &history{Session: a, describe: func(*Revision) {}}
	h.sink = h.add
	var prefix bool
	var since string
	cmd := &cobra.Command{
		Use:   "history KEY",
		Short: "Lists the changes of a key or of a prefix",
		Long: `Lists the changes of a key or of a prefix, one line for each revision. With an
archive it needs no cluster, and compaction does not limit it. Add --endpoints to see
only the past of that cluster, up to its last write. Without an archive it reads
the cluster's own history, which knows the users of puts only from an audit log.
It says whether a key was deleted, or its lease was revoked or has expired.
With --backup it lists the keys and the changes in that file, and needs no cluster.
It does not list keys of the v2 API.`,
		Example: `  cairn history app/ --prefix --deleted
  cairn history app/config --values
  cairn history --namespace shop --no-noise`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			const usage = "name one key, or a prefix with --prefix"
			if err := h.Take(args, usage); err != nil {
				return err
			}
			if h.Exact = !prefix && h.Namespaces == nil; h.Exact && h.Prefix == "" {
				return frame.BadArgs(usage)
			}
			if h.limit < 0 {
				return frame.BadArgs("--limit must not be negative")
			}
			h.undoFlags = RepeatedFlags(cmd, "prefix", "since", "limit", "deleted", "values",
				"write-out", "no-noise")
			// An API server may have any prefix that begins with a slash.
			h.kubernetes = h.Namespaces != nil || frame.KeysOf(h.get()).Overlaps(wire.Prefix("/"))
			if h.backup, err = BackupOf(cmd.Flags(), &h.archive); err != nil {
				return err
			}
			usual := "rev:1"
			if h.archive.URL != "" {
				usual = "1h"
			}
			if h.since, err = archive.ParseAt(cmp.Or(since, usual), time.Now()); err != nil {
				return frame.BadArgs("--since: %w", err)
			}
			if h.since.Revision == 0 && h.since.Time.IsZero() {
				return frame.BadArgs("--since takes rev:N, a time, or 2h (ago)")
			}
			if h.archive.URL == "" && h.backup == nil {
				return a.WithCluster(cmd, frame.TextOrJSON, h.fromCluster)
			}
			cfg, err := a.Configure(cmd, frame.TextOrJSON)
			if err != nil {
				return err
			}
			if h.backup != nil {
				return a.WithClient(cmd, nil, h.fromBackup)
			}
			ctx, stop := a.Interruptible(cmd.Context())
			defer stop()
			context.AfterFunc(ctx, stop)
			if !frame.NamesCluster(cmd) {
				cfg = nil
			}
			return h.fromArchive(ctx, cfg)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&prefix, "prefix", false, "all keys that begin with KEY")
	f.StringVar(&since, "since", "",
		"begin after rev:N, a time in UTC, or 2h (ago). The default is 1h with an archive, else all")
	f.IntVar(&h.limit, "limit", 100, "print only so many of the newest revisions; 0 prints all")
	f.BoolVar(&h.deletesOnly, "deleted", false, "print only deletions")
	f.BoolVar(&h.values, "values", false,
		"also print the values, or a diff if they have several lines; -w json has their exact bytes")
	f.BoolVar(&h.noNoise, "no-noise", false, "leave out the Leases and Events of Kubernetes")
	h.AddFlags(f)
	h.archive.Add(f)
	SetKubeFlagsApart(cmd, "namespace", "no-noise")
	AddBackupFlag(f)
	return cmd
}

func (h *history) selects(key string) bool {
	return h.has(key) && (!h.noNoise || !h.Selection.Root().Parse(key).IsNoise())
}

// add takes the next change.
func (h *history) add(c Change) error {
	in, kv := c.In, c.Kv
	if !h.selects(string(kv.Key)) {
		return nil
	}
	verdict, previous := h.addToRuns(c), c.Previous
	if verdict.Root == "" && !h.kubernetes {
		c.Previous = nil
	}
	object := objectOf(c)
	h.exists = !c.Deleted && (object == nil || !object.Deleting)
	ends := deletionOf(c, verdict)
	if h.deletesOnly && ends.Began == 0 {
		return nil
	}
	n := len(h.waiting)
	if n == 0 || in.Compacted || h.waiting[n-1].Revision != in.Revision ||
		h.waiting[n-1].Timeline != in.Timeline {
		switch h.limit {
		case 0:
			if err := h.flush(); err != nil {
				return err
			}
		case n:
			if old := h.waiting[0]; old.deletion.Key != "" { // its clean-up may fill the list
				h.noteDeletion(old)
			}
			h.waiting, h.omitted = h.waiting[1:], h.omitted+1
		}
		h.waiting = append(h.waiting, new(in))
	}
	r := h.waiting[len(h.waiting)-1]
	if r.Object = object; r.Put.Keys+r.Deleted.Keys > 0 {
		r.Object, ends = nil, deletion{}
		if c.Deleted || r.Deleted.Keys > 0 {
			ends.Began = in.Revision
		}
	}
	ends.leased = c.Previous.GetLease() != 0 && (r.Deleted.Keys == 0 || r.deletion.leased)
	if r.deletion = ends; c.Deleted {
		r.addDeleted(kv, previous)
		return nil
	}
	r.Put.add(kv)
	if h.values {
		r.addValue(kv, previous, verdict.Root != "")
	}
	return nil
}

// maxDiffed bounds the earlier values that a revision keeps: small values may replace large ones.
const maxDiffed = 4 << 20

// addValue keeps a value for --values, and the previous one, which may be nil, if a diff needs it.
func (r *Revision) addValue(kv, previous *client.KeyValue, isObject bool) {
	before := previous.GetValue()
	isKnown := previous != nil || kv.Version == 1
	switch {
	case isObject:
	case isKnown && layout.HaveLines(before, kv.Value) && r.diffed+len(before) <= maxDiffed:
		before = append([]byte{}, before...) // nil stands for "no diff"
		r.diffed += len(before)
	default:
		before = nil
	}
	r.Values, r.previous = append(r.Values, kv), append(r.previous, before)
}

// flush prints the revisions that wait.
func (h *history) flush() error {
	list := h.waiting
	for _, r := range h.waiting {
		h.describe(r)
		r.completeEnding()
	}
	for i, r := range h.waiting {
		if !h.start.mayFollow(r) || !r.Time.IsZero() && !r.Time.Before(h.since.Time) {
			break // an older time after this one comes from a wrong clock
		}
		if !r.Time.IsZero() {
			list, h.omitted = h.waiting[i+1:], 0
			if h.printed == nil {
				h.deletion = deletion{}
			}
		}
	}
	orderTimes(h.printed, list)
	h.waiting = nil
	for _, r := range list {
		h.warnOfStart(r)
		if err := h.Print(frame.View{Simple: func(t *frame.Text) { h.lines(t, r) },
			JSON: r}); err != nil {
			return err
		}
		if r.latest = r.Time; r.Time.IsZero() && h.printed != nil {
			r.latest = h.printed.latest
		}
		h.printed = r
		h.noteDeletion(r)
	}
	return nil
}

func (h *history) noteDeletion(r *Revision) {
	if r.deletion.Began > 0 {
		h.lastEnding = r.Ending
		h.deletion = h.deletion.followedBy(r.deletion, r.Revision)
	}
}

// orderTimes keeps times from running backwards in a timeline. A time from an audit log is exact,
// but the others may be some seconds late, and the clocks of members differ.
func orderTimes(printed *Revision, list []*Revision) {
	var next *Revision
	for _, r := range slices.Backward(list) {
		if r.Time.IsZero() {
			continue
		}
		if next != nil && next.Timeline == r.Timeline && next.Time.Before(r.Time) {
			r.Time = next.Time
		}
		if printed != nil && printed.Timeline == r.Timeline && r.Time.Before(printed.latest) {
			r.Time = printed.latest
		}
		next = r
	}
}

func (h *history) lines(t *frame.Text, r *Revision) {
	const row = "%-19s  %10v  %s  %s"
	const userWidth = 10
	if h.printed == nil {
		t.Line(row, "TIME (UTC)", "REVISION", layout.Pad("USER", userWidth), "CHANGE")
	}
	if r.Timeline != "" && (h.printed == nil || h.printed.Timeline != r.Timeline) {
		t.Line("timeline %s", r.Timeline)
	}
	var changes []string
	if r.Compacted {
		changes = append(changes, fmt.Sprintf("has %v, %s", r.Put, words.Size(r.Put.Bytes)))
	} else if r.Put.Keys > 0 {
		changes = append(changes, fmt.Sprintf("put %v, %s", r.Put, words.Size(r.Put.Bytes)))
	}
	if r.Deleted.Keys > 0 {
		changes = append(changes, r.endingText())
	}
	if r.Object != nil {
		changes[0] += fmt.Sprintf(" (%v)", r.Object)
	}
	when := "-"
	if !r.Time.IsZero() {
		when = r.Time.UTC().Format(time.DateTime)
	}
	user := cmp.Or(words.Shown(r.User), "-")
	if r.OtherUser {
		user = "(another)"
	}
	t.Line(row, when, r.Revision, layout.Pad(user, userWidth), strings.Join(changes, "; "))
	for i, kv := range r.Values {
		printValue(t, kv, r.previous[i])
	}
}

// finish prints the rest, and what the user can do next.
func (h *history) finish() error {
	if err := h.flush(); err != nil {
		return err
	}
	if h.printed == nil {
		h.Note("Found no change of %q since %v.", h.Prefix, h.since)
		if h.Exact {
			h.Note("Add --prefix for all keys that begin with it.")
		}
		if h.gone != nil {
			h.adviseBackup()
		}
	}
	h.WarnOfOtherPrefixes(h.Session, h.printed != nil)
	if h.omitted > 0 {
		filter := "--deleted"
		if h.deletesOnly {
			filter = "--exclude PATTERN"
		}
		omitted := words.Counted(h.omitted, "older revision")
		if h.unread {
			omitted = "at least " + omitted
		}
		h.Note("Not shown: %s. Add --limit 0, or %s.", omitted, filter)
	}
	if h.printed != nil && !h.WantsJSON() {
		h.advise()
	}
	return nil
}
