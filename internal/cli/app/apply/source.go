package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/textfile"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/cli/app/apply/settings"
	"github.com/cairn-kv/cairn/internal/cli/app/render"
	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
)

// The source stays in memory, so the files that are read, and the keys that come of them, each have
// a bound. Any entry costs some bytes, because links can repeat even an empty folder without end.
const (
	maxSourceBytes = 64_000_000
	entryBytes     = 64
)

// entry is a key as the files want it.
type entry struct {
	key    string
	value  string
	file   string // as the user would name it
	line   int    // 0 if the key is the whole file
	hiding hiding
}

func (e entry) origin() string {
	if e.line == 0 {
		return words.Shown(e.file)
	}
	return fmt.Sprintf("%s, line %d", words.Shown(e.file), e.line)
}

// source is the keys that a file or a folder gives, in their order.
type source []entry

func (s source) stream() bulk.KeyStream {
	return func(yield func(*client.KeyValue, error) bool) {
		for _, e := range s {
			if !yield(&client.KeyValue{Key: []byte(e.key), Value: []byte(e.value)}, nil) {
				return
			}
		}
	}
}

func (s source) sort() {
	slices.SortStableFunc(s, func(a, b entry) int { return strings.Compare(a.key, b.key) })
}

func (s source) search(key string) (int, bool) {
	return slices.BinarySearchFunc(s, key, func(e entry, key string) int {
		return strings.Compare(e.key, key)
	})
}

// entryOf takes a key of the source.
func (s source) entryOf(key string) entry {
	i, _ := s.search(key)
	return s[i]
}

// isBlank reports whether no key has a value, as in a folder that has only .gitkeep.
func (s source) isBlank() bool {
	return !slices.ContainsFunc(s, func(e entry) bool {
		return strings.TrimSpace(e.value) != "" || strings.HasSuffix(e.key, "/") // null or []
	})
}

// sourceOptions say what to read, and how.
type sourceOptions struct {
	path      string
	prefix    string
	expand    bool
	skipCheck bool
	stdin     io.Reader // for the path "-"
	stdinName string    // of the file that it stands for
	// command returns "cairn apply ARGUMENTS" for the cluster of this run, for advice.
	command func(arguments string) string
}

// sourceReader makes a source.
type sourceReader struct {
	sourceOptions

	hiding    hiding   // of the path
	root      *os.Root // of a folder
	realRoot  string   // its absolute path, without links
	entries   source
	gaps      []gap
	lists     lists
	fileBytes int
	keyBytes  int
}

func readSource(ctx context.Context, o sourceOptions) (*sourceReader, error) {
	r := &sourceReader{sourceOptions: o}
	if err := r.read(ctx); err != nil {
		return nil, err
	}
	r.entries.sort()
	if err := r.addEmptyItems(); err != nil {
		return nil, err
	}
	r.addListsInNames()
	for i := 1; i < len(r.entries); i++ {
		if a, b := r.entries[i-1], r.entries[i]; a.key == b.key {
			return nil, fmt.Errorf("%s and %s give the same key, %q. Delete or rename one of "+
				"them", a.origin(), b.origin(), a.key)
		}
	}
	return r, nil
}

func (r *sourceReader) read(ctx context.Context) error {
	if r.path == stdinPath {
		return r.readStdin()
	}
	info, err := os.Stat(r.path)
	if err != nil {
		return err
	}
	if err := checkWayTo(r.path); err != nil {
		return err
	}
	if r.hiding, err = hidingOfSource(r.path); err != nil {
		return err
	}
	if info.IsDir() {
		return r.readFolder(ctx)
	}
	return r.readSingleFile(info)
}

func (r *sourceReader) readSingleFile(info fs.FileInfo) error {
	content, err := r.contentOf(info, func() (*os.File, error) { return os.Open(r.path) })
	if err != nil {
		return fmt.Errorf("%s: %w", words.Shown(r.path), err)
	}
	return r.addSingleFile(r.path, content)
}

// stdinPath stands for standard input, so that a decrypted file need not lie on a disk.
const stdinPath = "-"

func (r *sourceReader) readStdin() error {
	content, err := r.readAll(r.stdin)
	switch {
	case err != nil:
		return fmt.Errorf("standard input: %w", err)
	case len(bytes.TrimSpace(content)) == 0:
		return errors.New("standard input is empty. Check the command before the pipe")
	}
	return r.addSingleFile(r.stdinName, content)
}

// addSingleFile leaves the name of the file out of the keys of its settings.
func (r *sourceReader) addSingleFile(file string, content []byte) error {
	name := plainName(filepath.Base(file), content)
	format, _ := settings.FormatOf(name)
	if r.expand && format == nil && !secrets.HasSops(content) {
		return fmt.Errorf("%s: --expand knows the endings .yaml, .yml, .json, .toml, .env and "+
			".properties", words.Shown(file))
	}
	return r.addFile(entry{file: file, hiding: r.hiding}, name, "", format, content)
}

func (r *sourceReader) readFolder(ctx context.Context) (err error) {
	if r.realRoot, err = realPath(r.path); err != nil {
		return err
	}
	if r.root, err = os.OpenRoot(r.realRoot); err != nil {
		return err
	}
	defer func() { _ = r.root.Close() }()
	return r.walk(ctx, "", []string{"."})
}

// realPath resolves the links last, because the working directory may have some, and also first,
// because Abs takes link/.. for the folder of the link.
func realPath(name string) (resolved string, err error) {
	if resolved, err = filepath.EvalSymlinks(name); err != nil || filepath.IsAbs(resolved) {
		return resolved, err
	}
	here, err := os.Getwd()
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(here + string(filepath.Separator) + resolved)
}

// isSkipped reports whether a name belongs to git or to render.
func isSkipped(name string) bool {
	name = strings.ToLower(name)
	return name == ".git" || strings.HasPrefix(name, render.OwnFiles)
}

// walk reads the folder that the keys call dir. trail has the places, in the root and without
// links, of the folders that lead to it, and last its own.
func (r *sourceReader) walk(ctx context.Context, dir string, trail []string) error {
	here := trail[len(trail)-1]
	children, err := r.list(here)
	if err != nil {
		return fmt.Errorf("%s: %w", words.Shown(r.userPath(dir)), err)
	}
	children = slices.DeleteFunc(children, isSkipped)
	if len(children) == 0 {
		r.gaps = append(r.gaps, gap{path: r.userPath(dir), prefix: r.prefix + dir + "/"})
	}
	for _, child := range children {
		if err := ctx.Err(); err != nil {
			return err
		}
		name := path.Join(dir, child)
		place, info, err := r.resolve(filepath.Join(here, child))
		switch {
		case err != nil:
			err = fmt.Errorf("%s: %w", words.Shown(r.userPath(name)), err)
		case !info.IsDir():
			err = r.readFile(name, place, info)
		case slices.Contains(trail, place):
			err = fmt.Errorf("%s: the link leads in a circle. Delete it", words.Shown(r.userPath(name)))
		default:
			err = r.walk(ctx, name, append(trail, place))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *sourceReader) userPath(name string) string {
	return filepath.Join(r.path, filepath.FromSlash(name))
}

func (r *sourceReader) list(place string) ([]string, error) {
	dir, err := r.root.Open(place)
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }()
	children, err := dir.Readdirnames(0)
	if err != nil {
		return nil, err
	}
	slices.Sort(children)
	return children, spend(&r.fileBytes, entryBytes*len(children))
}

// resolve follows a link. One that it must not follow is an error: if it were skipped, --prune
// would delete its key.
func (r *sourceReader) resolve(place string) (string, fs.FileInfo, error) {
	info, err := r.root.Lstat(place)
	if err != nil || info.Mode()&fs.ModeSymlink == 0 {
		return place, info, err
	}
	const advice = "Put the file itself there, or delete the link"
	target, err := filepath.EvalSymlinks(filepath.Join(r.realRoot, place))
	if err != nil {
		return "", nil, fmt.Errorf("the link leads to no file (%w). %s", err, advice)
	}
	place, err = filepath.Rel(r.realRoot, target)
	switch {
	case err != nil || !filepath.IsLocal(place):
		return "", nil, errors.New("the link leads out of the folder. " + advice)
	case slices.ContainsFunc(strings.Split(filepath.ToSlash(place), "/"), isSkipped):
		// A CI keeps its token in .git/config.
		return "", nil, errors.New("the link leads to a file of git or of render. " + advice)
	}
	info, err = r.root.Lstat(place)
	return place, info, err
}

func (r *sourceReader) readFile(name, place string, info fs.FileInfo) error {
	content, err := r.contentOf(info, func() (*os.File, error) { return r.root.Open(place) })
	if err != nil {
		return fmt.Errorf("%s: %w", words.Shown(r.userPath(name)), err)
	}
	dir, base := path.Split(plainName(name, content))
	key := dir + base
	format, stem := settings.FormatOf(base)
	if stem != "" { // .env has none
		dir += stem + "/"
	}
	if r.expand && format != nil && len(bytes.TrimSpace(textfile.Decode(content))) == 0 {
		r.gaps = append(r.gaps, gap{r.userPath(name), r.prefix + dir, stem == ""})
	}
	from := entry{file: r.userPath(name), hiding: max(r.hiding, hidingOf(name, place))}
	return r.addFile(from, key, dir, format, content)
}

func (r *sourceReader) contentOf(info fs.FileInfo, open func() (*os.File, error)) ([]byte, error) {
	if !info.Mode().IsRegular() {
		return nil, errors.New("this is neither a plain file nor a folder. For a pipe, give the " +
			"path -")
	}
	if info.Size() > maxSourceBytes {
		return nil, errTooLarge
	}
	f, err := open()
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return r.readAll(f)
}

func (r *sourceReader) readAll(in io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(in, maxSourceBytes+1))
	if err != nil {
		return nil, err
	}
	return content, spend(&r.fileBytes, len(content))
}

// addFile adds the key name, or with --expand the keys below settingsDir. format may be nil.
// from has what all entries of the file share.
func (r *sourceReader) addFile(
	from entry, name, settingsDir string, format *settings.Format, content []byte,
) error {
	if r.expand {
		if err := r.checkExpandable(from.file, name, settingsDir, format, content); err != nil {
			return err
		}
	}
	switch {
	case format == nil || r.skipCheck:
	case secrets.IsEncrypted(content): // only its reader has the identity
	case secrets.HasSops(content): // sops writes JSON for a format that it does not know
	case r.expand:
		err := format.Expand(content, func(s settings.Setting) error {
			return r.addSetting(from, settingsDir, s)
		})
		if err != nil {
			return fmt.Errorf("%s, %w", words.Shown(from.file), err)
		}
		return nil
	default:
		if err := format.Check(content); err != nil {
			return fmt.Errorf("%s, %w. If its program reads the file as it is, add --skip-check",
				words.Shown(from.file), err)
		}
	}
	from.key, from.value = r.prefix+name, string(content)
	return r.add(from)
}

func (r *sourceReader) add(e entry) error {
	r.entries = append(r.entries, e)
	return spend(&r.keyBytes, len(e.key)+len(e.value)+entryBytes)
}

var errTooLarge = fmt.Errorf("the source has more than %s. Apply it in smaller folders",
	words.Size(maxSourceBytes))

func spend(used *int, size int) error {
	*used += size
	if *used > maxSourceBytes {
		return errTooLarge
	}
	return nil
}
