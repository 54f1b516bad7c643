package render

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/base/durable"
	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// parallelSyncs bounds the files that are staged at the same time.
const parallelSyncs = 16

// folderWrite is the work of one round on the disk.
type folderWrite struct {
	app    *frame.Session
	root   *os.Root
	record *record
	quiet  bool            // the standard output belongs to a program
	secret map[string]bool // the paths of the decrypted values

	touched  map[string]bool // the folders that need a sync
	problems []error
}

func (w *folderWrite) shown(path string) string {
	return words.Shown(filepath.Join(w.root.Name(), filepath.FromSlash(path)))
}

func (w *folderWrite) say(verb, path string) {
	if !w.quiet {
		w.app.Say("%s %s", verb, w.shown(path))
	}
}

func (w *folderWrite) fail(path string, err error) {
	w.problems = append(w.problems, fmt.Errorf("%s: %s", w.shown(path), words.Shown(err.Error())))
}

// touch notes the folders above a file. They may be new, too.
func (w *folderWrite) touch(name string) {
	for name != "." {
		name = filepath.Dir(name)
		w.touched[name] = true
	}
}

// deleteAllBut deletes the recorded files whose keys are gone. It comes before the writes, because
// a new file may need the name of an old folder.
func (w *folderWrite) deleteAllBut(files []file, refused []refusal) {
	gone := maps.Clone(w.record.sums)
	for _, f := range files {
		if gone[f.path] != folderMark {
			delete(gone, f.path)
		}
	}
	for _, r := range refused { // the key exists, so its last good file stays
		if gone[r.path] != folderMark {
			delete(gone, r.path)
		}
	}
	// In this order, a folder comes after its files.
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(gone))) {
		if gone[path] == folderMark {
			w.deleteFolder(path)
		} else if err := w.delete(path, gone[path]); err != nil {
			w.fail(path, err)
		} else {
			w.record.remove(path)
		}
	}
}

// deleteFolder deletes a recorded folder if this round has emptied it.
func (w *folderWrite) deleteFolder(path string) {
	name := filepath.FromSlash(path)
	if !w.touched[name] {
		return
	}
	// Remove fails for a folder that has other files, but it would remove a link.
	if info, err := w.root.Lstat(name); err != nil || !info.IsDir() || w.root.Remove(name) == nil {
		w.record.remove(path)
	}
}

func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errno.IsNotDirectory(err) }

func (w *folderWrite) delete(path, written string) error {
	name, sum := filepath.FromSlash(path), ""
	w.touch(name)
	info, err := w.root.Lstat(name)
	if isGone(err) {
		return nil
	}
	if err == nil && info.Mode().IsRegular() {
		sum, err = fileChecksum(w.root, name)
	}
	if err != nil {
		return err
	}
	if sum != written {
		w.app.Note("Kept %s: its key is gone, but somebody has changed the file.", w.shown(path))
		return nil
	}
	if err := w.root.Remove(name); err != nil {
		return err
	}
	w.say("Deleted", path)
	return nil
}

func (w *folderWrite) removeAbandoned(files []file, locked bool) {
	tag := ""
	if locked {
		tag = w.record.tag
	}
	dirs := map[string]bool{".": true}
	for _, f := range files {
		dirs[filepath.Dir(filepath.FromSlash(f.path))] = true
	}
	for dir := range dirs {
		removeAbandoned(w.root, dir, tag)
	}
}

// write stages all files before it replaces the first, so that readers see a mix of two revisions
// only for a moment. It returns the paths that it has not written.
func (w *folderWrite) write(ctx context.Context, files []file) (failed []string) {
	stages, errs := make([]*staged, len(files)), make([]error, len(files))
	group := newSyncGroup(w.root, len(files))
	var staging errgroup.Group
	staging.SetLimit(parallelSyncs)
	folders := map[string]error{}
	for i, f := range files {
		dir := filepath.Dir(filepath.FromSlash(f.path))
		if _, tried := folders[dir]; !tried {
			folders[dir] = w.makeFolder(dir)
		}
		errs[i] = folders[dir]
		if errs[i] != nil {
			continue
		}
		staging.Go(func() error {
			if ctx.Err() == nil {
				stages[i], errs[i] = w.stage(f, group)
			}
			return ctx.Err()
		})
	}
	err := staging.Wait()
	err = cmp.Or(err, group.finish())
	if err == nil {
		err = w.recordNew(files, stages)
	}
	if err != nil {
		w.problems = append(w.problems, err)
		for i, f := range files {
			if stages[i] != nil {
				stages[i].discard()
			}
			failed = append(failed, f.path)
		}
		return failed
	}

	for i, s := range stages {
		if s != nil {
			errs[i] = s.replace()
		}
	}
	for i, f := range files {
		if errs[i] != nil {
			w.fail(f.path, errs[i])
			failed = append(failed, f.path)
			continue
		}
		if stages[i] != nil {
			w.say("Wrote", f.path)
			w.touch(stages[i].dest)
		}
		if _, ours := w.record.sums[f.path]; ours {
			w.record.set(f.path, checksum(f.content))
		}
	}
	return failed
}

// makeFolder makes a folder and those above it, and records the new ones.
func (w *folderWrite) makeFolder(name string) error {
	if _, err := w.root.Stat(name); name == "." || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := w.makeFolder(filepath.Dir(name)); err != nil {
		return err
	}
	if err := w.root.Mkdir(name, 0o700); err != nil {
		return err
	}
	w.record.set(filepath.ToSlash(name), folderMark)
	return nil
}

// stage returns nil if the file is right. A file that exists keeps its mode and its owner.
func (w *folderWrite) stage(f file, group *syncGroup) (*staged, error) {
	name := filepath.FromSlash(f.path)
	old, err := inspect(w.root, name)
	switch {
	case err != nil:
		return nil, err
	case old == nil:
		return stageIn(group, w.root, w.record.tag, name, f.content, private)
	}
	want := old.access
	if w.secret[f.path] {
		want = want.forSecret()
	}
	if want == old.access && old.has(w.root, name, f.content) {
		return nil, nil
	}
	return stageIn(group, w.root, w.record.tag, name, f.content, want)
}

// recordNew records new files before they appear. After a crash, nothing would delete them else.
func (w *folderWrite) recordNew(files []file, stages []*staged) error {
	for i, f := range files {
		if _, ours := w.record.sums[f.path]; !ours && stages[i] != nil {
			w.record.set(f.path, checksum(f.content))
		}
	}
	return w.record.save(w.root)
}

// finish makes the round durable, and returns all its problems.
func (w *folderWrite) finish() []error {
	if err := w.record.save(w.root); err != nil {
		w.problems = append(w.problems, err)
	}
	group := newSyncGroup(w.root, len(w.touched))
	for dir := range w.touched {
		if group.joinFolder(w.root, dir) {
			continue
		}
		err := durable.OS.SyncDir(filepath.Join(w.root.Name(), dir))
		if err != nil && !isGone(err) { // a folder goes with its last file
			w.problems = append(w.problems, err)
		}
	}
	if err := group.finish(); err != nil {
		w.problems = append(w.problems, err)
	}
	return w.problems
}
