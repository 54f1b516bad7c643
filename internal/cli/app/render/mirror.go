package render

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// Copies of a program that start together each need the lock for a moment.
const (
	lockTries = 60
	lockPause = 50 * time.Millisecond
)

// Mirror writes a folder as "cairn render PREFIX DIR" does, for a caller that chooses the keys
// itself. These may be older than the files, so Write asks for no proof that a key was deleted. And
// it replaces only its own files, because it could not bring another one back.
type Mirror struct {
	Prefix string // ends with a slash
	Dir    string

	lock       *folderLock // nil until Claim
	ignoreCase bool        // false until Claim
	claimed    bool
	writing    sync.Mutex // Check must see the files and their record at one moment
}

// Claim makes the folder, and keeps other writers of the prefix out of it until Release.
func (m *Mirror) Claim() error {
	root, err := m.open()
	if err != nil {
		return err
	}
	m.ignoreCase, m.claimed = m.lock.ignoresCase(root), true
	return root.Close()
}

// open also takes the lock again if somebody has emptied the folder.
func (m *Mirror) open() (*os.Root, error) {
	if err := os.MkdirAll(m.Dir, 0o700); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(m.Dir)
	if err != nil || (m.lock != nil && m.lock.isAt(root, m.lock.name)) {
		return root, err
	}
	m.Release()
	m.lock, err = lockFolder(root, m.Prefix)
	for try := 1; errors.Is(err, errLocked) && try < lockTries; try++ {
		time.Sleep(lockPause)
		m.lock, err = lockFolder(root, m.Prefix)
	}
	if errors.Is(err, errLocked) {
		err = fmt.Errorf("another command writes %q into %q: give each instance its own folder",
			m.Prefix, m.Dir)
	}
	if err != nil {
		_ = root.Close()
		return nil, err
	}
	return root, nil
}

// Release lets another command have the folder. The files stay.
func (m *Mirror) Release() {
	if m.lock != nil {
		releaseLock(m.lock.file)
		_ = m.lock.file.Close() // it has no content
		m.lock = nil
	}
}

// Check returns an error if one of the sorted keys can get no file. After Claim, it also looks at
// the folder. It may run beside Write.
func (m *Mirror) Check(kvs []*client.KeyValue) error {
	files, err := m.filesOf(kvs, m.ignoreCase)
	if err != nil || !m.claimed {
		return err
	}
	m.writing.Lock()
	defer m.writing.Unlock()
	root, err := os.OpenRoot(m.Dir)
	if isGone(err) {
		return nil // Write makes it again
	}
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	_, err = m.recordFor(root, files, m.ignoreCase)
	return err
}

// recordFor returns the record, unless one of the files would replace a file that it lacks.
func (m *Mirror) recordFor(root *os.Root, files []file, ignoreCase bool) (*record, error) {
	record, err := loadRecord(root, m.Prefix)
	if err != nil {
		return nil, err
	}
	spelling := func(path string) string {
		if ignoreCase {
			return strings.ToLower(path)
		}
		return path
	}
	own := map[string]bool{}
	for path := range record.sums {
		own[spelling(path)] = true
	}
	for _, f := range files {
		if !own[spelling(f.path)] && existsIn(root, f.path) {
			return nil, fmt.Errorf("the key %q would replace %q, which does not come from this "+
				"prefix: move that away, or give --files a folder of its own", m.Prefix+f.path,
				filepath.Join(m.Dir, filepath.FromSlash(f.path)))
		}
	}
	return record, nil
}

func existsIn(root *os.Root, path string) bool {
	_, err := root.Lstat(filepath.FromSlash(path))
	return err == nil
}

func (m *Mirror) filesOf(kvs []*client.KeyValue, ignoreCase bool) ([]file, error) {
	files, refused := filesOf(m.Prefix, kvs, ignoreCase)
	if len(refused) > 0 {
		return nil, refused[0].explain(m.Prefix)
	}
	if len(files) == 0 { // the program would lose all files, and start with its defaults
		return nil, fmt.Errorf("no key is below %q: `cairn ls` shows the prefixes", m.Prefix)
	}
	return files, nil
}

// RefuseLoss comes before Write, for a caller without a guard of its own. It takes the newest keys,
// with and without the confirmations, and fails if the cluster has lost what the files have. It
// holds the folder until Release.
func (m *Mirror) RefuseLoss(
	a *frame.Session, all, settings []*client.KeyValue, now follow.Present, past loss.History,
) error {
	wasHeld := m.lock != nil
	root, err := m.open()
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	record, err := loadRecord(root, m.Prefix)
	if err != nil {
		return err
	}
	o, err := loadOrigin(root, m.Dir, ".", record.tag)
	if err != nil {
		return err
	}
	group := loss.Group{Range: follow.Prefix(m.Prefix), All: all, Used: settings}
	err = o.checkFolder(root, record, group, now, past)
	// Without the lock, the keys may only be older than those of another copy of the program.
	if err == nil || wasHeld {
		o.save(a, record.tag)
	}
	if err != nil {
		return fmt.Errorf("%s stays as it is: %w", words.Shown(m.Dir), err)
	}
	return nil
}

// Write brings the folder to the state of the sorted keys, which it decrypts. It holds the folder
// until Release, and prints nothing to the standard output.
func (m *Mirror) Write(a *frame.Session, stored []*client.KeyValue, id *secrets.Identity) error {
	kvs, err := id.Decrypt(stored)
	if err != nil {
		return err
	}
	m.writing.Lock()
	defer m.writing.Unlock()
	root, err := m.open()
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	ignoreCase := m.lock.ignoresCase(root)
	files, err := m.filesOf(kvs, ignoreCase)
	if err != nil {
		return err
	}
	record, err := m.recordFor(root, files, ignoreCase)
	if err != nil {
		return err
	}
	w := &folderWrite{app: a, root: root, record: record, quiet: true,
		secret: secretPaths(m.Prefix, stored), touched: map[string]bool{}}
	w.removeAbandoned(files, m.lock.held)
	before := maps.Clone(record.sums)
	w.deleteAllBut(files, nil)
	for path, sum := range before {
		// A file that the program has changed is kept. Its key must be able to come back.
		if _, isListed := record.sums[path]; !isListed && existsIn(root, path) {
			record.set(path, sum)
		}
	}
	w.write(context.Background(), files)
	if problems := w.finish(); len(problems) > 0 {
		return problems[0] // each of many files may have the same fault
	}
	return nil
}
