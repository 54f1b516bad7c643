package cairnctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/snapshot"
	"github.com/cairn-kv/cairn/internal/base/localpath"
	"github.com/cairn-kv/cairn/internal/cli/admin/archivecmd"
	"github.com/cairn-kv/cairn/internal/cli/etcd/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	histories "github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

const (
	backupPrefix = "backup-"
	backupSuffix = ".db"
	// encryptedSuffix follows it, as with the program age.
	encryptedSuffix = ".age"
	// backupTime is the part of a file's name that tells when the backup was taken. The order of
	// names is that of times.
	backupTime = "20060102T150405Z"
	// unfinishedFor is how long nobody has written to a file that a killed process has left.
	unfinishedFor = time.Hour

	backupAdvice = localpath.UseArchive + ". " + localpath.UsePipe
)

// backups takes snapshots into a directory, and deletes old ones.
type backups struct {
	app   *frame.Session
	cfg   client.Config
	dir   string
	keep  int
	every time.Duration
	// keyFile may be empty.
	keyFile string
	// answersIn is how long an endpoint may take to say its status, before the next one is asked.
	answersIn time.Duration
	// lineOf reads where the data in a backup come from.
	lineOf func(path string) (histories.Line, error)
}

func snapshotKeep(a *frame.Session) *cobra.Command {
	b := &backups{app: a}
	b.lineOf = b.readLine
	cmd := &cobra.Command{
		Use:   "backup <directory>",
		Short: "Saves a snapshot in a directory, and deletes the oldest ones there",
		Long: `Saves a snapshot as backup-TIME.db in a directory, checks it, and deletes the
oldest backups there. If the cluster has gone back to older data or has begun
empty, the command keeps the last backup from before that. Without --every, it
saves one backup, for a timer of systemd or cron. It asks the first endpoint
that answers.

With --archive-key-file, it encrypts the snapshot as it arrives, and saves it as
backup-TIME.db.age. "cairn archive key" makes a key. Keep a copy of it elsewhere.
Without the flag, it takes the key from the configuration in ETCD_CONFIG_FILE.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return frame.BadArgs("name one directory for the backups")
			}
			if args[0] == "-" {
				return frame.BadArgs(`name a directory. For a pipe, run "cairn snapshot save -"`)
			}
			if err := localpath.Check("a backup", args[0], backupAdvice); err != nil {
				return frame.BadArgs("%v", err)
			}
			if b.keep < 1 {
				return frame.BadArgs("--keep must be at least 1")
			}
			if err := b.takeKeyOfMember(a.Env("ETCD_CONFIG_FILE")); err != nil {
				return err
			}
			cfg, err := a.Configure(cmd, frame.TextOnly)
			if err != nil {
				return err
			}
			b.cfg, b.dir, b.answersIn = *cfg, args[0], a.Timeout()
			ctx, stop := a.Interruptible(cmd.Context()) // the unfinished file has to be removed
			defer stop()
			return b.run(ctx)
		},
	}
	cmd.Flags().IntVar(&b.keep, "keep", 7, "number of backups to keep")
	cmd.Flags().DurationVar(&b.every, "every", 0,
		"take a backup each time this long has passed, until the command is stopped")
	archivecmd.AddKeyFile(cmd.Flags(), &b.keyFile)
	return cmd
}

func (b *backups) run(ctx context.Context) error {
	if err := os.MkdirAll(b.dir, 0o700); err != nil {
		return err
	}
	if _, err := b.encrypter(); err != nil { // with --every, a mistake would fail each backup
		return err
	}
	for {
		err := b.take(ctx, time.Now())
		if b.every <= 0 {
			return err
		}
		if err != nil { // the next one may succeed
			fmt.Fprintln(b.app.Stderr, "Error:", err)
		}
		if b.app.Sleep(ctx, b.every) != nil {
			return nil
		}
	}
}

// take saves one backup, and deletes the oldest ones. If the backup fails, all old ones stay.
func (b *backups) take(ctx context.Context, now time.Time) error {
	path := filepath.Join(b.dir, backupPrefix+now.UTC().Format(backupTime)+backupSuffix)
	encrypt, err := b.encrypter() // the key may have been replaced
	if err != nil {
		return err
	}
	if encrypt != nil {
		path += encryptedSuffix
	}
	if err := b.removeParts(); err != nil {
		return err
	}
	var errs error
	saved := false
	for _, ep := range b.app.WithoutSpares(ctx, &b.cfg) {
		err := b.save(ctx, ep, path, encrypt)
		if saved = err == nil; saved {
			break
		}
		errs = errors.Join(errs, fmt.Errorf("%s: %w", ep, err))
	}
	if !saved {
		return errs
	}
	if err := b.check(path); err != nil {
		return err
	}
	fmt.Fprintln(b.app.Stdout, "Backup saved at", path)
	return b.prune(filepath.Base(path))
}

// removeParts deletes what a backup has left whose process was killed.
func (b *backups) removeParts() error {
	parts, err := filepath.Glob(filepath.Join(b.dir,
		backupPrefix+"*"+backupSuffix+".*"+snapshot.PartSuffix))
	for _, p := range parts {
		fi, e := os.Stat(p)
		if e != nil || time.Since(fi.ModTime()) < unfinishedFor {
			continue // another process may just write it
		}
		err = errors.Join(err, vfs.RemoveGradually(p))
	}
	return err
}

// save saves a snapshot of one endpoint. The endpoint must show soon that it answers. The snapshot
// has no time limit, because a large database takes long.
func (b *backups) save(
	ctx context.Context, endpoint, path string, encrypt etcdctl.Encrypter,
) error {
	one := b.cfg
	one.Endpoints = []string{endpoint}
	c, err := frame.Dial(one)
	if err != nil {
		return err
	}
	defer c.Close()
	short, cancel := context.WithTimeout(ctx, b.answersIn)
	defer cancel()
	status, err := c.Status(short, endpoint)
	if err != nil {
		return frame.WithReason(c, err)
	}
	if status.Leader == 0 {
		return errors.New("the member has no leader, so it may lack the latest changes")
	}
	_, err = etcdctl.SaveEncrypted(ctx, b.app, one, path, encrypt)
	return err
}

// check reads the whole file.
func (b *backups) check(path string) error {
	if b.app.Offline == nil {
		return nil
	}
	var problem strings.Builder
	args := []string{"snapshot", "status", path, "--hash-check", "--archive-key-file=" + b.keyFile}
	if b.app.Offline(args, b.app.Stdin, io.Discard, &problem) != 0 {
		return errors.Join(fmt.Errorf("the backup is damaged: %s", strings.TrimSpace(problem.String())),
			vfs.RemoveGradually(path))
	}
	return nil
}

// list returns the names of the backups, the oldest first.
func (b *backups) list() (all []string, _ error) {
	entries, err := os.ReadDir(b.dir)
	for _, e := range entries {
		rest, ours := strings.CutPrefix(e.Name(), backupPrefix)
		at, db := strings.CutSuffix(strings.TrimSuffix(rest, encryptedSuffix), backupSuffix)
		if _, err := time.Parse(backupTime, at); ours && db && err == nil {
			all = append(all, e.Name())
		}
	}
	return all, err
}

// prune deletes the oldest backups. Backups from the future, when the clock was wrong, do not count
// and stay: nobody knows how old they are.
func (b *backups) prune(newest string) error {
	all, err := b.list()
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(name string) bool {
		if name > newest {
			b.app.Note("%s is from the future: correct the time in its name", name)
		}
		return name > newest
	})
	fates := b.fates(all)
	for i, name := range all[:max(0, len(all)-b.keep)] {
		if fates[i] == histories.Continued {
			err = errors.Join(err, vfs.RemoveGradually(filepath.Join(b.dir, name)))
		}
	}
	return err
}

// fates reads the backups, and warns of those that stay beyond their time.
func (b *backups) fates(oldestFirst []string) []histories.Fate {
	lines := make([]histories.Line, len(oldestFirst))
	for i, name := range oldestFirst {
		path := filepath.Join(b.dir, name)
		line, err := b.lineOf(path)
		if err != nil {
			b.app.Note("Warning: %s stays, because its history cannot be read: %v", path, err)
			continue
		}
		lines[i] = line
	}
	fates := histories.Fates(lines)
	for i, fate := range fates {
		if fate == histories.Last {
			b.app.Note("Warning: %s stays, because no newer backup continues its data.\n"+
				"If the cluster has lost them, restore this file: see docs/guide/restore.md",
				filepath.Join(b.dir, oldestFirst[i]))
		}
	}
	return fates
}
