package listcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

// doubtTimeout is how long a cause that often passes has to last before it ends the wait. An
// instance that has lost its lease, or has just started, writes its record within that time.
const doubtTimeout = 15 * time.Second

// quietTimeout without news makes the command ask the cluster. A watch does not show an outage.
const quietTimeout = 10 * time.Second

// withWait gives the list of services the flag --wait.
func withWait(a *frame.Session, list *cobra.Command) *cobra.Command {
	wait := list.Flags().Bool("wait", false, "wait until all instances of this service run the "+
		"newest settings, and fail if the rollout has halted")
	runList := list.RunE
	list.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case !*wait:
			return runList(cmd, args)
		case len(args) != 1 || strings.Trim(args[0], "/") == "":
			return frame.BadArgs("name one service, as in: %s services web --wait", a.ProgramName())
		}
		w := waiter{a: a, service: strings.TrimSuffix(args[0], "/")}
		return a.WithCluster(cmd, frame.TextOnly, w.wait)
	}
	return list
}

// waiter is one run of "services --wait".
type waiter struct {
	a       *frame.Session
	c       *client.Client
	service string

	newest map[string]roster.Layer // by prefix
	readAt int64                   // the revision of the roster at that time
	told   string
}

type rosterOrError struct {
	roster *roster.Roster
	err    error
}

func (w *waiter) wait(ctx context.Context, c *client.Client) error {
	w.c = c
	ctx, cancel := context.WithCancel(client.WithRequireLeader(ctx))
	defer cancel()
	rosters := make(chan rosterOrError)
	go w.follow(ctx, rosters)

	var r *roster.Roster
	var doubtEnds, retryAt <-chan time.Time
	for doubted := false; ; {
		select {
		case next := <-rosters:
			if next.err != nil && (r == nil || !retry.IsTransient(next.err)) {
				return w.explain(next.err)
			}
			r = cmp.Or(next.roster, r)
		case <-retryAt:
		case <-time.After(quietTimeout):
			w.newest = nil
		case <-doubtEnds:
			doubted = true
		case <-ctx.Done():
			return errors.New("stopped before the end of the rollout")
		}

		p, err := w.judge(ctx, r)
		retryAt = nil
		switch {
		case retry.IsTransient(err):
			w.tell(fmt.Sprintf("The cluster does not answer: %v", err))
			retryAt = time.After(time.Second)
		case err != nil:
			return err
		case p.Complete():
			return w.succeed(p)
		case p.Err == nil:
			doubtEnds, doubted = nil, false
			w.tell(describe(p))
		case !p.MayPass || doubted:
			return w.failure(p)
		case doubtEnds == nil:
			doubtEnds = time.After(doubtTimeout)
		}
	}
}

func (w *waiter) follow(ctx context.Context, rosters chan<- rosterOrError) {
	reader := roster.Reader{Service: w.service}
	records := source.RecordFollower(w.c, follow.Prefix(roster.Prefix(w.service)))
	for update, err := range records.Updates(ctx) {
		next := rosterOrError{err: err}
		if err == nil {
			next.roster = source.ReadRecords(&reader, update)
		}
		select {
		case rosters <- next:
		case <-ctx.Done():
			return
		}
	}
}

// judge reads the settings again before it gives a result. So a long rollout costs few calls.
func (w *waiter) judge(ctx context.Context, r *roster.Roster) (p rollout.Progress, _ error) {
	known := !slices.ContainsFunc(prefixesOf(r), func(prefix string) bool {
		return w.newest[prefix].ID == ""
	})
	if known && !w.anyWantsOther(r) {
		p = rollout.ProgressOf(r, w.newest)
		if p.Err == nil && !p.Complete() {
			return p, nil
		}
	}

	newest := map[string]roster.Layer{}
	for _, prefix := range prefixesOf(r) {
		now, err := source.Source{Prefixes: []string{prefix}}.Read(ctx, w.c)
		if err != nil {
			return p, err
		}
		if refusal := now.Settings.Refusal; refusal != nil {
			return p, fmt.Errorf("the rollout has halted: %w", refusal)
		}
		newest[prefix] = now.Settings.Stamp.Layers[0]
	}
	w.newest, w.readAt = newest, r.Revision
	p = rollout.ProgressOf(r, newest)
	if !p.Complete() && len(r.Entries) > 0 {
		return p, nil
	}

	stranger, err := w.listedWithoutRecord(ctx, r)
	if stranger != "" {
		p.MayPass, p.Err = true, fmt.Errorf("nobody knows the settings of %s, because it has no "+
			"record. It needs `%s run` of this release, and the permission readwrite for %q",
			words.Shown(stranger), w.a.ProgramName(), roster.Prefix(w.service))
	}
	return p, err
}

// anyWantsOther reports whether an instance has seen a change since the settings were read.
func (w *waiter) anyWantsOther(r *roster.Roster) bool {
	return slices.ContainsFunc(r.Entries, func(e *roster.Entry) bool {
		return e.Live() && e.Wants != nil && e.Wants.Revision > w.readAt
	})
}

func prefixesOf(r *roster.Roster) (prefixes []string) {
	for _, e := range r.Entries {
		if e.Live() && e.Runs != nil {
			for _, l := range e.Runs.Layers {
				prefixes = append(prefixes, l.Prefix)
			}
		}
	}
	slices.Sort(prefixes)
	return slices.Compact(prefixes)
}

// listedWithoutRecord returns an instance that callers find, and that does not say what it runs.
func (w *waiter) listedWithoutRecord(ctx context.Context, r *roster.Roster) (string, error) {
	for kv, err := range w.c.Prefix(ctx, w.service+"/") {
		if errors.Is(err, rpctypes.ErrPermissionDenied) {
			return "", fmt.Errorf("%w: the user must be allowed to read %q", err, w.service+"/")
		} else if err != nil {
			return "", err
		}
		in, ok := keylayout.InstanceOf(string(kv.Key), string(kv.Value), kv.Lease)
		if !ok || in.Service != w.service {
			continue
		}
		address := in.Addresses[0]
		if _, hostPort, isURL := strings.Cut(address, "://"); isURL {
			address = hostPort
		}
		if e := r.Find(address); e == nil || !e.Live() {
			return address, nil
		}
	}
	return "", nil
}

// describe is for a rollout that goes on.
func describe(p rollout.Progress) string {
	awaited := p.Awaited.Address + " on " + p.Awaited.Machine
	if p.Awaited.Cause != "" {
		awaited += ": " + p.Awaited.Cause
	}
	return fmt.Sprintf("The newest settings run on %d of %s. Waiting for %s.", p.Done,
		words.Counted(int64(p.Done+p.Pending+len(p.Sick)), "instance"), words.Shown(awaited))
}

func (w *waiter) tell(news string) {
	if news != w.told {
		w.a.Note("%s", news)
	}
	w.told = news
}

func (w *waiter) succeed(p rollout.Progress) error {
	for _, e := range p.Sick {
		w.a.Note("%s is unhealthy, also with other settings: %s", words.Shown(e.Address),
			words.Shown(e.Cause))
	}
	_, err := fmt.Fprintf(w.a.Stdout, "%s has the newest settings on %s.\n", words.Shown(w.service),
		words.Counted(int64(p.Done), "healthy instance"))
	return err
}

func (w *waiter) failure(p rollout.Progress) error {
	if _, halted := errors.AsType[*roster.Failure](p.Err); halted {
		return fmt.Errorf("%w\nCorrect the settings, or undo the change. To try the same values "+
			"again, put one of the keys again", p.Err)
	}
	if errors.Is(p.Err, rollout.ErrNoInstance) {
		return fmt.Errorf("%w as %q: give the whole name, as the list of services shows it", p.Err,
			w.service)
	}
	return errors.New(words.Shown(p.Err.Error()))
}

func (w *waiter) explain(err error) error {
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return fmt.Errorf("%w: the user must be allowed to read %q", err, roster.Prefix(w.service))
	case errors.Is(err, rpctypes.ErrUserEmpty):
		return fmt.Errorf("%w: give --user", err)
	}
	return err
}
