package listcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
	"github.com/cairn-kv/cairn/internal/wire/retry"
)

const (
	// quietTimeout without news makes the command ask the cluster. A watch does not show an outage.
	quietTimeout = 10 * time.Second
	// namePause is the time between two searches for a service that has no record yet.
	namePause = time.Second
	// These bound the keys of a service, at about 30,000 instances.
	maxServiceKeys  = 60_000
	maxServiceBytes = 64 << 20
)

// waiter is one run of "services --wait".
type waiter struct {
	a    *frame.Session
	c    *client.Client
	name string // as the user has given it
	goal overview.Goal

	patience overview.Wait
	told     string
}

// sight is a service at one revision, or why it is not known.
type sight struct {
	service overview.Service
	at      follow.Position
	err     error
}

func (w *waiter) wait(ctx context.Context) error {
	ctx, cancel := context.WithCancel(client.WithRequireLeader(ctx))
	defer cancel()
	sights := make(chan sight)
	go w.follow(ctx, sights)

	var last *sight
	for pause := quietTimeout; ; {
		select {
		case next := <-sights:
			if next.err != nil && (last == nil || !retry.IsTransient(next.err)) {
				return next.err
			} else if next.err == nil {
				last = &next
			}
		case <-time.After(pause):
			w.goal.Newest = nil
		case <-ctx.Done():
			return errors.New("stopped before the end of the rollout")
		}
		if last == nil {
			continue
		}

		p, err := w.judge(ctx, last)
		left := w.patience.Left(p, time.Now())
		switch {
		case retry.IsTransient(err):
			w.tell(fmt.Sprintf("The cluster does not answer: %v", err))
			pause = time.Second
		case err != nil:
			return err
		case p.Reached:
			return w.succeed(&last.service, p)
		case left == 0 && last.service.Halt != nil:
			return fmt.Errorf("%w\n%s", p.Err, haltAdvice(&last.service))
		case left == 0:
			return p.Err
		default:
			pause = min(quietTimeout, left)
			w.tell(w.describe(p))
		}
	}
}

// follow gives the service after each change of its keys.
func (w *waiter) follow(ctx context.Context, sights chan<- sight) {
	send := func(s sight) {
		select {
		case sights <- s:
		case <-ctx.Done():
		}
	}
	var name string
	for name == "" {
		var err error
		name, err = findService(ctx, w.a, w.c, w.name)
		if name == "" {
			send(sight{service: overview.Service{Name: w.name}, err: err})
			if w.a.Sleep(ctx, namePause) != nil {
				return
			}
		}
	}

	view := overview.New()
	isOther := func(kv *mvccpb.KeyValue) bool { return !overview.IsOfService(overview.KeyOf(kv)) }
	f := w.c.Follower(follow.Config{MaxKeys: maxServiceKeys, MaxBytes: maxServiceBytes,
		Ranges: []follow.Range{follow.Prefix(roster.Prefix(name)), follow.Prefix(name + "/")},
		Skip:   isOther})
	for update, err := range f.Updates(ctx) {
		view.Apply(update)
		next := sight{service: overview.Service{Name: name}, at: f.Position(),
			err: explainAccess(err, "read", name+"/", roster.Prefix(name))}
		for _, s := range view.At(time.Now()).Services {
			if s.Name == name {
				next.service = s
			}
		}
		send(next)
	}
}

// judge reads the settings again before it gives a result. So a long rollout costs few calls.
func (w *waiter) judge(ctx context.Context, s *sight) (overview.Progress, error) {
	w.goal.At = s.at
	prefixes := s.service.Prefixes()
	unread := func(prefix string) bool { return w.goal.Newest[prefix] == nil }
	if !slices.ContainsFunc(prefixes, unread) && !s.service.HasNewsFor(w.goal) {
		if p := s.service.Progress(w.goal); w.patience.Left(p, time.Now()) > 0 {
			return p, nil
		}
	}

	newest := map[string]*roster.Stamp{}
	for _, prefix := range prefixes {
		now, err := source.Source{Prefixes: []string{prefix}}.Read(ctx, w.c)
		if err != nil {
			return overview.Progress{}, err
		}
		if refusal := now.Settings.Refusal; refusal != nil {
			return overview.Progress{}, fmt.Errorf("the rollout has halted: %w", refusal)
		}
		newest[prefix] = now.Settings.Stamp
	}
	w.goal.Newest = newest
	return s.service.Progress(w.goal), nil
}

// describe is for a wait that goes on.
func (w *waiter) describe(p overview.Progress) string {
	so := fmt.Sprintf("The newest settings run on %d of %s.", p.Serving,
		words.Counted(int64(max(p.Running, w.goal.Instances)), "instance"))
	switch in := p.Awaited; {
	case in != nil && in.Cause != "":
		return words.Shown(fmt.Sprintf("%s Waiting for %s on %s: %s.", so, in.Address, in.Machine,
			in.Cause))
	case in != nil:
		return words.Shown(fmt.Sprintf("%s Waiting for %s on %s.", so, in.Address, in.Machine))
	case p.Running < w.goal.Instances:
		return so + " Waiting for more instances."
	case p.Err != nil:
		return w.told
	}
	return so + " Waiting until they are stable."
}

func (w *waiter) tell(news string) {
	if news != w.told {
		w.a.Note("%s", news)
	}
	w.told = news
}

func (w *waiter) succeed(s *overview.Service, p overview.Progress) error {
	for _, problem := range s.Problems() {
		w.a.Note("%s %s", problem.Text, problem.Advice)
	}
	_, err := fmt.Fprintf(w.a.Stdout, "%s has the newest settings on %s.\n", words.Shown(s.Name),
		words.Counted(int64(p.Serving), "healthy instance"))
	return err
}

func haltAdvice(s *overview.Service) string {
	return s.Halt.Advice(words.Shown(fmt.Sprint(words.Cairn("services", s.Name, "--retry"))))
}

func explainAccess(err error, verb string, prefixes ...string) error {
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return fmt.Errorf("%w: the user must be allowed to %s each of %q", err, verb, prefixes)
	case errors.Is(err, rpctypes.ErrUserEmpty):
		return fmt.Errorf("%w: give --user", err)
	}
	return err
}
