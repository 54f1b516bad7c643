package cairnctl

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/cli/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/layout"
)

// revision is what one write has done to the keys of a history.
type revision struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time,omitzero"`
	User     string    `json:"user,omitempty"`
	Timeline string    `json:"timeline,omitempty"` // set if the history has several
	Put      keySpan   `json:"put,omitzero"`
	Deleted  keySpan   `json:"deleted,omitzero"`
	// Values is set with --values. It is no larger than one request.
	Values []*client.KeyValue `json:"kvs,omitempty"`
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
	first, last := shown(string(s.First)), shown(string(s.Last))
	if s.Keys == 1 {
		return first
	}
	return fmt.Sprintf("%s: %s ... %s", counted(s.Keys, "key"), first, last)
}

// history is one run of `cairn history`. It groups changes by revision, and prints the last ones.
type history struct {
	*app
	key         string
	options     []client.OpOption
	since       archive.At
	archive     archivecmd.Flags
	limit       int
	values      bool
	deletesOnly bool
	undoFlags   string
	// noUndo, if set, takes the place of the command that undoes the last deletion.
	noUndo string

	// describe completes a revision before it is printed.
	describe func(*revision)
	waiting  []*revision // at most limit, or one; the last one may get more changes
	omitted  int64
	printed  *revision // the last one
	deletion int64     // the last printed revision that deletes keys
}

func (a *app) historyCommand() *cobra.Command {
	h := &history{app: a, describe: func(*revision) {}}
	var prefix bool
	var since string
	cmd := &cobra.Command{
		Use:   "history KEY",
		Short: "Lists the changes of a key or of a prefix",
		Long: `Lists the changes of a key or of a prefix, one line for each revision. With an
archive it needs no cluster, and compaction does not limit it. Add --endpoints to see
only the past of that cluster, up to its last write. Without an archive it reads
the cluster's own history, which knows users only from an audit log.`,
		Example: `  cairn history app/ --prefix --deleted
  cairn history app/config --values`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) != 1 || args[0] == "" && !prefix {
				return etcdctl.BadArgs("name one key, or a prefix with --prefix")
			}
			if h.limit < 0 {
				return etcdctl.BadArgs("--limit must not be negative")
			}
			h.undoFlags = repeatedFlags(cmd, "prefix", "since", "limit", "deleted", "values",
				"write-out")
			if h.key = args[0]; prefix {
				h.options = []client.OpOption{client.WithPrefix()}
			} else {
				h.undoFlags = " --exact" + h.undoFlags
			}
			usual := "rev:1"
			if h.archive.URL != "" {
				usual = "1h"
			}
			if h.since, err = archive.ParseAt(cmp.Or(since, usual), time.Now()); err != nil {
				return etcdctl.BadArgs("--since: %w", err)
			}
			if h.since.Revision == 0 && h.since.Time.IsZero() {
				return etcdctl.BadArgs("--since takes rev:N, a time, or 2h (ago)")
			}
			if h.archive.URL == "" {
				return a.withCluster(cmd, etcdctl.TextOrJSON, h.fromCluster)
			}
			cfg, err := a.Configure(cmd, etcdctl.TextOrJSON)
			if err != nil {
				return err
			}
			ctx, stop := a.Interruptible(cmd.Context())
			defer stop()
			context.AfterFunc(ctx, stop)
			if !cmd.Flag("endpoints").Changed && !cmd.Flag("discovery-srv").Changed {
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
	f.BoolVar(&h.values, "values", false, "also print the values")
	h.archive.Add(f)
	return cmd
}

// add takes the next change. in has what the source knows about its revision.
func (h *history) add(in revision, kv *client.KeyValue, deleted bool) error {
	if h.deletesOnly && !deleted {
		return nil
	}
	n := len(h.waiting)
	if n == 0 || h.waiting[n-1].Revision != in.Revision || h.waiting[n-1].Timeline != in.Timeline {
		switch h.limit {
		case 0:
			if err := h.flush(); err != nil {
				return err
			}
		case n:
			h.waiting, h.omitted = h.waiting[1:], h.omitted+1
		}
		h.waiting = append(h.waiting, new(in))
	}
	r := h.waiting[len(h.waiting)-1]
	if deleted {
		r.Deleted.add(kv)
		return nil
	}
	r.Put.add(kv)
	if h.values {
		r.Values = append(r.Values, kv)
	}
	return nil
}

// flush prints the revisions that wait.
func (h *history) flush() error {
	list := h.waiting
	for i, r := range h.waiting {
		if h.describe(r); !r.Time.IsZero() && r.Time.Before(h.since.Time) {
			list, h.omitted = h.waiting[i+1:], 0
		}
	}
	h.waiting = nil
	for _, r := range list {
		if err := h.print(view{simple: func(t *text) { h.lines(t, r) }, json: r}); err != nil {
			return err
		}
		if h.printed = r; r.Deleted.Keys > 0 {
			h.deletion = r.Revision
		}
	}
	return nil
}

func (h *history) lines(t *text, r *revision) {
	const row = "%-19s  %10v  %-10s  %s"
	if h.printed == nil {
		t.line(row, "TIME (UTC)", "REVISION", "USER", "CHANGE")
	}
	if r.Timeline != "" && (h.printed == nil || h.printed.Timeline != r.Timeline) {
		t.line("timeline %s", r.Timeline)
	}
	var changes []string
	if r.Put.Keys > 0 {
		changes = append(changes, fmt.Sprintf("put %v, %s", r.Put, layout.Size(r.Put.Bytes)))
	}
	if r.Deleted.Keys > 0 {
		changes = append(changes, fmt.Sprintf("deleted %v", r.Deleted))
	}
	when := "-"
	if !r.Time.IsZero() {
		when = r.Time.UTC().Format(time.DateTime)
	}
	t.line(row, when, r.Revision, cmp.Or(shown(r.User), "-"), strings.Join(changes, "; "))
	for _, kv := range r.Values {
		t.line("    %s = %s", shown(string(kv.Key)), shown(string(kv.Value)))
	}
}

// finish prints the rest, and what the user can do next.
func (h *history) finish() error {
	if err := h.flush(); err != nil {
		return err
	}
	if h.printed == nil {
		h.note("Found no change of %q since %v.", h.key, h.since)
		if h.options == nil {
			h.note("Add --prefix for all keys that begin with it.")
		}
	}
	if h.omitted > 0 {
		h.note("Not shown: %s. Add --limit 0, or --deleted.", counted(h.omitted, "older revision"))
	}
	if h.deletion > 0 && !h.WantsJSON() {
		h.note("%s", cmp.Or(h.noUndo,
			"To undo the last deletion: "+undoLine(h.key, h.deletion-1, h.undoFlags)))
	}
	return nil
}
