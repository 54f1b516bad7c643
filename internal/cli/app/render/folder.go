package render

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/declared"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// folder is the target that has a file for each setting below a prefix.
type folder struct {
	app      *frame.Session
	prefix   string
	dir      string
	identity *secrets.Identity

	lock    *folderLock       // nil before the first round
	record  *record           // nil before the first round
	current map[string][]byte // the files that the last round has left right, by path
	origin  *origin           // nil before the first round
	leftOut keylayout.FormNotes
}

func (f *folder) owesReload() bool               { return false }
func (f *folder) reload(context.Context) []error { return nil }

func (f *folder) update(ctx context.Context, keys *keyCopy, _ bool) (int, []error) {
	all, err := keys.read(ctx, follow.Prefix(f.prefix))
	if isDenied(err) {
		err = fmt.Errorf("%w: this user may not read all of %q. Name a prefix that its roles cover",
			err, f.prefix)
	}
	if err != nil {
		return 0, []error{err}
	}
	// A lock, a task or an instance below the prefix would make files come and go.
	kvs, err := declared.NewJudge(keys.client, f.prefix).Settings(ctx, all)
	if err != nil {
		return 0, []error{err}
	}
	f.leftOut.Say = func(text string) { f.app.Note("Warning: %s.", text) }
	for _, kv := range all {
		f.leftOut.Note(string(kv.Key), kv.Value, kv.Lease)
	}
	group := loss.Group{Range: follow.Prefix(f.prefix), All: all, Used: kvs}
	if len(kvs) == 0 && f.isNew() {
		return 0, []error{fmt.Errorf("no setting begins with %q, so %s stays as it is. "+
			"Check the prefix and the cluster with '%s ls'", f.prefix, words.Shown(f.dir),
			f.app.ProgramName())}
	}
	secret := secretPaths(f.prefix, kvs)
	// All files stay, because a new user name is of no use beside the old password.
	if kvs, err = f.identity.Decrypt(kvs); err != nil {
		return 0, []error{fmt.Errorf("%s stays as it is: %w", words.Shown(f.dir), err)}
	}
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return 0, []error{err}
	}
	root, err := os.OpenRoot(f.dir)
	if err != nil {
		return 0, []error{err}
	}
	defer func() { _ = root.Close() }()
	if err := f.claim(root); err != nil {
		return 0, []error{err}
	}
	f.origin.forget(keys.deleted)
	err = f.origin.checkFolder(root, f.record, group, keys.follower.Present(), keys.past(ctx))
	f.origin.saveKeys(f.app, f.record.tag)
	if err != nil {
		return 0, []error{fmt.Errorf("%s stays as it is: %w", words.Shown(f.dir), err)}
	}
	files, refused := filesOf(f.prefix, kvs, f.lock.ignoresCase(root))
	var problems []error
	for _, r := range refused {
		problems = append(problems, r.explain(f.prefix))
	}

	w := &folderWrite{app: f.app, root: root, record: f.record, secret: secret,
		touched: map[string]bool{}}
	if f.current == nil {
		w.removeAbandoned(files, f.lock.held)
	}
	w.deleteAllBut(files, refused)
	var changed []file
	current := make(map[string][]byte, len(files))
	for _, file := range files {
		current[file.path] = file.content
		old, known := f.current[file.path]
		if !known || !bytes.Equal(old, file.content) || secret[file.path] { // its mode may be wrong
			changed = append(changed, file)
		}
	}
	for _, path := range w.write(ctx, changed) {
		delete(current, path)
	}
	f.current = current
	return len(files), append(problems, w.finish()...)
}

// claim takes the lock and reads the record: in the first round, and if somebody has emptied the
// folder since.
func (f *folder) claim(root *os.Root) (err error) {
	if f.lock == nil || !f.lock.isAt(root, f.lock.name) {
		f.unlock()
		if f.lock, err = lockFolder(root, f.prefix); err != nil {
			return err
		}
	}
	if f.record != nil && f.origin != nil {
		if _, err := root.Stat(f.record.name); err == nil {
			f.origin.disk = root
			return nil
		}
	}
	f.current, f.origin = nil, nil
	if f.record, err = loadRecord(root, f.prefix); err != nil {
		return err
	}
	f.origin, err = loadOrigin(root, f.dir, ".", f.record.tag)
	return err
}

// isNew reports whether no run has written the prefix into the folder.
func (f *folder) isNew() bool {
	_, err := os.Lstat(filepath.Join(f.dir, lockName(f.prefix)))
	return f.origin == nil && err != nil
}

func (f *folder) close() {
	if root, err := os.OpenRoot(f.dir); err == nil {
		if f.origin != nil && f.lock.isAt(root, f.lock.name) {
			f.origin.disk = root
			f.origin.save(f.app, f.record.tag)
		}
		_ = root.Close()
	}
	f.unlock()
}

func (f *folder) unlock() {
	if f.lock != nil {
		releaseLock(f.lock.file)
		_ = f.lock.file.Close() // it has no content
	}
	f.lock, f.record, f.origin = nil, nil, nil
}

// file is a key as a file. Its path has slashes, and is relative to the folder.
type file struct {
	path    string
	content []byte
}

// secretPaths takes the keys as the cluster has them.
func secretPaths(prefix string, kvs []*client.KeyValue) map[string]bool {
	paths := map[string]bool{}
	for _, kv := range kvs {
		if secrets.IsEncrypted(kv.Value) {
			paths[string(kv.Key[len(prefix):])] = true
		}
	}
	return paths
}

// refusal is a key that cannot be a file.
type refusal struct {
	path   string
	reason error
}

func (r refusal) explain(prefix string) error {
	return fmt.Errorf("the key %q gets no file: %w. Rename or delete the key", prefix+r.path,
		r.reason)
}

// filesOf returns the files for sorted keys, and the keys that get none.
func filesOf(
	prefix string, kvs []*client.KeyValue, ignoreCase bool,
) (files []file, refused []refusal) {
	spellings := map[string]int{}
	if ignoreCase {
		for _, kv := range kvs {
			spellings[strings.ToLower(string(kv.Key))]++
		}
	}
	for _, kv := range kvs {
		key := string(kv.Key)
		path := key[len(prefix):]
		if len(kv.Value) == 0 && strings.HasSuffix(key, "/") {
			continue // other tools mark a folder in this way
		}
		err := checkPath(path)
		switch {
		case err != nil:
		case len(follow.Prefix(key+"/").Of(kvs)) > 0:
			err = errors.New("other keys need a folder of this name")
		case ignoreCase && spellings[strings.ToLower(key)] > 1:
			err = errors.New("another key differs only in case, which this folder ignores")
		}
		if err != nil {
			refused = append(refused, refusal{path, err})
			continue
		}
		files = append(files, file{path, kv.Value})
	}
	return files, refused
}

// longestPath is the limit of Linux. Without one, a single key could make countless folders.
const longestPath = 4096

// checkPath refuses a path that leaves the folder, or that another path could also name.
func checkPath(path string) error {
	if len(path) > longestPath {
		return fmt.Errorf("its path has more than %d bytes", longestPath)
	}
	for name := range strings.SplitSeq(path, "/") {
		switch lower := strings.ToLower(name); {
		case name == "":
			return errors.New("its path has an empty name before or after a slash")
		case name == "." || name == "..":
			return fmt.Errorf("its path has the name %q", name)
		case lower == ".git": // git would run the hooks in it
			return errors.New("its path leads into .git")
		case strings.HasPrefix(lower, OwnFiles):
			return errors.New("render keeps such names for its own files")
		case strings.ContainsAny(name, "\x00"+string(filepath.Separator)) ||
			!filepath.IsLocal(name):
			return errors.New("this system does not allow its name")
		}
	}
	return nil
}
