// Package render has the command that brings keys into files: one file for each key, or the
// results of the templates of confd. It uses only the public API, and must not write a key.
//
// A keyCopy holds the keys of one revision. A target makes files of them, in rounds. With --watch,
// a schedule says when the next round and the next reload are due.
package render

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/localpath"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// Command returns "cairn render".
func Command(a *frame.Session) *cobra.Command {
	var confdir string
	var watch bool
	var identity secrets.Identity
	cmd := &cobra.Command{
		Use:   "render {PREFIX DIR | --confdir DIR}",
		Short: "Writes keys into files, directly or through the templates of confd",
		Long: `Writes each setting below PREFIX into a file below DIR. Only you can read a new file.
When a key is gone, it deletes the file, but only if it has written that file.

With --confdir, it runs the files of confd 0.16: conf.d/*.toml and templates/.
The function "service NAME" gives a template the live instances of a service.

All files come from one revision, and each one is replaced in one step.
If a template or its check fails, or a restore has lost keys or values, the last good file stays.`,
		Example: `  cairn render app/ /etc/app
  cairn render --confdir /etc/confd --watch`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := identity.Load(); err != nil {
				return err
			}
			t, err := targetOf(a, &identity, confdir, args)
			if err != nil {
				return err
			}
			defer t.close()
			signals := supervise.TakeSignals(a, a.Signals)
			signals.RepeatEnds = true // the first one waits for a reload
			defer signals.Release()
			if watch {
				return watchCluster(a, cmd, t)
			}
			once := func(ctx context.Context, c *client.Client) error {
				return (&renderer{app: a, keys: newKeyCopy(c), target: t}).once(ctx)
			}
			return a.WithCluster(cmd, frame.TextOnly, once)
		},
	}
	cmd.Flags().StringVar(&confdir, "confdir", "", "folder of confd, with conf.d and templates")
	cmd.Flags().BoolVar(&watch, "watch", false, "keep the files current until you stop the command")
	identity.AddFlag(cmd.Flags())
	return cmd
}

func targetOf(
	a *frame.Session, identity *secrets.Identity, confdir string, args []string,
) (target, error) {
	switch {
	case confdir != "" && len(args) > 0:
		return nil, frame.BadArgs("give PREFIX and DIR, or --confdir, not both")
	case confdir != "":
		return newTemplates(a, identity, confdir)
	case len(args) != 2 || args[1] == "":
		return nil, frame.BadArgs("name a prefix and a folder, or give --confdir")
	}
	prefix, dir := args[0], args[1]
	if err := localpath.Check("render", dir, localpath.CopyLater); err != nil {
		return nil, err
	}
	if prefix != "" && !strings.HasSuffix(prefix, "/") {
		prefix += "/" // app must not reach app2/
	}
	return &folder{app: a, identity: identity, prefix: prefix, dir: dir}, nil
}

// A target is a set of files that are made from keys.
type target interface {
	// update brings the files to the state of the keys, and returns what is still wrong. Without
	// retry, it need not repeat work that has failed with the same keys.
	update(ctx context.Context, keys *keyCopy, retry bool) (files int, problems []error)
	// owesReload reports whether a program has not been told of a new file.
	owesReload() bool
	reload(ctx context.Context) (problems []error)
	// close lets another run have the files.
	close()
}

// renderer is one run of the command.
type renderer struct {
	app    *frame.Session
	keys   *keyCopy
	target target

	files        int     // of the last round
	fileErrors   []error // of the last round
	reloadErrors []error // of the last reload
}

func (r *renderer) once(ctx context.Context) error {
	r.catchUp(ctx)
	if ctx.Err() != nil && len(r.fileErrors) > 0 { // the signal has caused them
		r.fileErrors = []error{errors.New("interrupted before all files were current. " +
			"Run the command again")}
	}
	if err := errors.Join(r.problems()...); err != nil {
		return err
	}
	r.sayCurrent()
	return nil
}

// catchUp makes a round and its reloads without a pause between them.
func (r *renderer) catchUp(ctx context.Context) {
	r.round(ctx, true)
	if !r.target.owesReload() {
		return
	}
	r.reloadErrors = r.target.reload(ctx)
	if len(r.fileErrors) == 0 || len(r.reloadErrors) > 0 || r.keys.failure != nil {
		return
	}
	// confd reloads after each file, so a check may count on the reload of an earlier file.
	r.round(ctx, true)
	r.reloadErrors = r.target.reload(ctx)
}

func (r *renderer) round(ctx context.Context, retry bool) {
	r.keys.beginRound()
	r.files, r.fileErrors = r.target.update(ctx, r.keys, retry)
	r.keys.endRound()
	if r.keys.failure != nil { // each file would report it
		r.fileErrors = []error{r.keys.failure}
	}
}

// mostProblems bounds the messages of a round: each of many keys may have the same fault.
const mostProblems = 20

func (r *renderer) problems() []error {
	shown := min(len(r.fileErrors), mostProblems)
	all := append([]error(nil), r.fileErrors[:shown]...)
	if rest := len(r.fileErrors) - shown; rest > 0 {
		all = append(all, fmt.Errorf("%s failed", words.Counted(int64(rest), "more file")))
	}
	return append(all, r.reloadErrors...)
}

func (r *renderer) sayCurrent() {
	revision := r.keys.follower.Position().Revision
	if revision == 0 { // no template reads a key
		r.app.Say("Up to date: %s.", words.Counted(int64(r.files), "file"))
		return
	}
	r.app.Say("Up to date: %s of revision %d.", words.Counted(int64(r.files), "file"), revision)
}
