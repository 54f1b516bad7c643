// Package archivecmd has "cairn archive", and the flags of all commands that read an archive. It
// needs no cluster.
package archivecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/internal/archive"
)

// run is one command with an open archive.
type run struct {
	ctx     context.Context
	cmd     *cobra.Command
	archive *archive.Archive
}

func say(cmd *cobra.Command, format string, args ...any) {
	_, _ = fmt.Fprintf(cmd.OutOrStdout(), format+"\n", args...)
}

// Command returns "cairn archive".
func Command() *cobra.Command {
	root := &cobra.Command{
		Use:   "archive",
		Short: "Looks after the archive, from which \"cairn restore\" restores any second",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.AddCommand(&cobra.Command{
		Use:   "key FILE",
		Short: "Creates the key that encrypts the archive",
		Args:  cobra.ExactArgs(1),
		RunE:  createKey,
	})
	add := func(name, short string, do func(run) error) *cobra.Command {
		var f Flags
		c := &cobra.Command{Use: name + " [URL]", Short: short, Args: cobra.MaximumNArgs(1)}
		f.Add(c.Flags())
		file := c.Flags().String("config-file", "", "take archive and key from this file of a member")
		c.RunE = func(cmd *cobra.Command, args []string) error {
			if *file != "" {
				if _, err := ApplyConfig(cmd.Flags(), *file); err != nil {
					return err
				}
			}
			f.URL = cmp.Or(append(args, f.URL)...)
			a, err := f.Open()
			if err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return do(run{ctx, cmd, a})
		}
		root.AddCommand(c)
		return c
	}
	var all, force bool
	add("status", "Shows which times can be restored", run.status)
	add("verify", "Replays the archive in $TMPDIR, and compares the result with its bases",
		func(r run) error { return r.verify(all) }).
		Flags().BoolVar(&all, "all", false, "all bases of all timelines, not only the newest two")
	add("promote", "Lets the standbys finish, so that their members start",
		func(r run) error { return r.promote(force) }).
		Flags().BoolVar(&force, "force", false, "also if the cluster wrote in the last 2 minutes")
	return root
}

func createKey(cmd *cobra.Command, args []string) error {
	key, err := archive.NewKey()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(args[0], os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists, and an archive may need it: name another file", args[0])
	}
	if err != nil {
		return err
	}
	_, err = f.WriteString(key)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(args[0]))
	}
	say(cmd, "Wrote %s. Keep a copy elsewhere. Without it nobody can restore.", args[0])
	return nil
}

// Time returns a time as --at takes it. It rounds up, so that --at finds the moment.
func Time(t time.Time) string { return t.UTC().Add(time.Second - 1).Format(time.DateTime) }

func (r run) status() error {
	all, err := r.archive.Choices(r.ctx)
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(r.cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "TIMELINE\tFROM (UTC)\tTO (UTC)\tREVISION\tKEYS\tBASES")
	for _, t := range all {
		from, to := "no base", t.To.Time.UTC().Format(time.DateTime)
		if t.Restorable() {
			from = Time(t.From().Time)
		}
		switch age := time.Since(t.To.Time); {
		case t.To.Time.IsZero():
			to = "unknown"
		case t.End > 0:
			to += ", promoted"
		case age > -time.Second && age < 2*time.Minute:
			to = fmt.Sprintf("%d s ago", age/time.Second)
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\n", t.Name, from, to,
			humanize.Comma(t.To.Revision), humanize.Comma(int64(t.To.Keys)), len(t.Bases))
		err = errors.Join(err, cmp.Or(t.Faults...))
	}
	return errors.Join(w.Flush(), err)
}

func (r run) verify(all bool) error {
	timelines, err := r.archive.Choices(r.ctx)
	if err != nil {
		return err
	}
	if !all || !slices.ContainsFunc(timelines, (*archive.Timeline).Restorable) {
		latest, err := r.archive.Find(r.ctx, archive.At{})
		if err != nil {
			return err
		}
		timelines = []*archive.Timeline{latest}
	}
	options, end := ReaderOptions(r.cmd.ErrOrStderr())
	for _, t := range timelines {
		say(r.cmd, "timeline %s, bases: %d", t.Name, len(t.Bases))
		err = errors.Join(err, r.archive.Verify(r.ctx, t, all, options, func(s archive.Span) {
			result := ": restorable up to " + s.To.String()
			if s.Compared {
				result = " = base " + Time(s.To.Time) + ": keys, leases, users, limits, v2 are equal"
			}
			end()
			say(r.cmd, "base %s + %s log objects%s", Time(s.From.Time),
				humanize.Comma(int64(s.Objects)), result)
		}))
		end()
	}
	return err
}

func (r run) promote(force bool) error {
	t, err := r.archive.Promote(r.ctx, force)
	if err != nil {
		return err
	}
	say(r.cmd, "Ended at revision %s, written %s. The standbys finish now.\n"+
		"This does not stop the old cluster.\n"+
		"A standby that does not run now needs this URL: %s",
		humanize.Comma(t.To.Revision), humanize.Time(t.To.Time), r.archive.URLOf(t.Name))
	return nil
}
