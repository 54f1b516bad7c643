package runcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/localpath"
	"github.com/cairn-kv/cairn/internal/cli/app/render"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
)

// This file has --files. Its prefixes are the last layers of the settings, so they take part in
// each rollout, and in the local copy.

// parseFiles makes a folder of each argument of --files.
func (o *options) parseFiles() error {
	var dirs []string
	for _, argument := range o.files {
		prefix, dir, _ := strings.Cut(argument, "=")
		switch {
		case prefix == "" || dir == "":
			return errors.New("give --files a prefix and a folder, as in: --files shop/prod=config")
		case dir == "~" || strings.HasPrefix(dir, "~/"): // a shell leaves it there
			return errors.New("write $HOME for the ~ in --files")
		}
		if err := localpath.Check("run --files", dir, localpath.CopyLater); err != nil {
			return err
		}
		whole, err := filepath.Abs(dir)
		if err != nil {
			return err
		}
		for _, other := range dirs {
			if isWithin(whole, other) || isWithin(other, whole) { // two keys could name one file
				return errors.New("give each --files its own folder, outside of the others")
			}
		}
		dirs = append(dirs, whole)
		o.folders = append(o.folders, &render.Mirror{Prefix: asFolder(prefix), Dir: dir})
	}
	return nil
}

func isWithin(path, dir string) bool {
	below, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(below)
}

// examineFiles writes all that the program can see of its files to effect.
func (o *options) examineFiles(s *rollout.Settings, effect io.Writer) error {
	for i, folder := range o.folders {
		kvs, err := o.identity.Decrypt(s.Keys[len(o.prefixes)+i])
		if err != nil {
			return err
		}
		if len(kvs) == 0 {
			return emptyPrefixError(folder.Prefix)
		}
		if err := folder.Check(kvs); err != nil {
			return err
		}
		for _, kv := range kvs {
			_, _ = fmt.Fprintf(effect, "\x00\x00%d %q %d %s", i, kv.Key, len(kv.Value), kv.Value)
		}
	}
	return nil
}

// claimFolders comes before a rollout, which must not blame the settings for a folder in use.
func (o *options) claimFolders() error {
	for _, folder := range o.folders {
		if err := folder.Claim(); err != nil {
			return err
		}
	}
	return nil
}

func (o *options) releaseFolders() {
	for _, folder := range o.folders {
		folder.Release()
	}
}

// readOnce reads the settings of a program without --watch, which has no local copy. Only its
// folders tell which keys the cluster has lost.
func (o *options) readOnce(
	ctx context.Context, a *frame.Session, c *client.Client,
) (source.Reading, error) {
	s := o.sourceFor(a)
	newest, err := s.Read(ctx, c)
	if err != nil || newest.Settings.Refusal != nil || o.refuseLoss(ctx, a, c, newest) == nil {
		return newest, err
	}
	// Another copy of the program may have written newer keys, before this one had the folder.
	if newest, err = s.Read(ctx, c); err != nil || newest.Settings.Refusal != nil {
		return newest, err
	}
	return newest, o.refuseLoss(ctx, a, c, newest)
}

func (o *options) refuseLoss(
	ctx context.Context, a *frame.Session, c *client.Client, r source.Reading,
) error {
	for i, folder := range o.folders {
		all, settings := r.All[len(o.prefixes)+i], r.Settings.Keys[len(o.prefixes)+i]
		if err := folder.RefuseLoss(a, all, settings, r.Present,
			loss.HistoryOf(ctx, c)); err != nil {
			return err
		}
	}
	return nil
}

// writeFiles takes settings that examine has accepted. No program may run meanwhile.
func (o *options) writeFiles(a *frame.Session, s *rollout.Settings) error {
	if !o.watch { // it never writes again
		defer o.releaseFolders()
	}
	for i, folder := range o.folders {
		if err := folder.Write(a, s.Keys[len(o.prefixes)+i], &o.identity); err != nil {
			return err
		}
	}
	return nil
}
