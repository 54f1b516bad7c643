package archive

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	localFormat    = 1
	localFileBytes = 2 << 20 // a file ends soon after that much data
)

// localFile is the first line of a file of the local history, or its summary
// (docs/format/datadir.md). The memory has the summary, whose Times are an outline.
type localFile struct {
	Format   int              `json:"format"`
	From     wire.Rev         `json:"from"`
	Next     wire.Rev         `json:"next"`
	Written  time.Time        `json:"written"`
	Position history.Position `json:"position"` // of the member then
	Times    []period         `json:"times"`
	Endings  []byte           `json:"endings,omitempty"` // see packEndings

	// Only the summary has these fields.
	Keys      []byte        `json:"keys,omitempty"`      // see packPrefixes
	StepsBack bool          `json:"stepsBack,omitempty"` // the clock has, between two periods
	Keep      time.Duration `json:"keep,omitempty"`
	Plain     int           `json:"plain,omitempty"` // bytes of the changes; 0 prevents a join

	FilterAt     int64 `json:"filterAt,omitempty"` // see appendFilter
	FilterBlocks int64 `json:"filterBlocks,omitempty"`

	size  int64
	birth birth
}

func (l *Local) path(from wire.Rev) string {
	return filepath.Join(l.Dir, fmt.Sprintf("%016x-%08x", from.Main, from.Sub))
}

// localContent is what a new file gets.
type localContent struct {
	plain   []byte
	keys    []string
	times   []period
	endings endings.Spans
}

func (c *localContent) add(change wire.Change) {
	c.plain = appendChange(c.plain, change)
	c.keys = append(c.keys, strings.Clone(change.KV.Key()))
}

// save writes the next changes to a file.
func (l *Local) save(v *machine.View) (err error) {
	f := &localFile{Format: localFormat, From: l.next, Written: l.Clock.now(),
		Position: v.Position()}
	f.birth = birth{f.Written, time.Now()}
	f.Position.History = historyAt(v.History, v.Applied)
	var content localContent
	f.Next, err = readDatabase(v.KV, Query{From: f.From, To: v.KV.Rev(), Previous: true},
		func(c wire.Change) bool {
			if len(content.plain) >= localFileBytes {
				return false
			}
			content.add(c)
			return true
		})
	if err != nil {
		return err
	}
	content.times = l.times.between(f.From.Main, f.Next.Main)
	content.endings = v.Endings.Between(f.From.Main, f.Next.Main)
	if err := l.write(f, &content); err != nil {
		return err
	}
	l.files, l.next = append(l.files, f), f.Next
	return nil
}

// write stores a file, counts its size, and turns f into its summary.
func (l *Local) write(f *localFile, c *localContent) (err error) {
	f.Times = c.times
	if f.Endings, err = packEndings(c.endings); err != nil {
		return err
	}
	data := bytes.NewBuffer(appendChecked(nil, f))
	if err := (Keys{}).seal(data, func(w io.Writer) error {
		_, err := w.Write(c.plain)
		return err
	}); err != nil {
		return err
	}
	if err := vfs.OSAs(filepath.Dir(l.Dir)).MkdirAll(l.Dir, vfs.DirMode); err != nil {
		return err
	}
	f.summarize()
	slices.Sort(c.keys)
	keys := slices.Compact(c.keys)
	whole := appendFilter(data.Bytes(), f, keys)
	// A file without changes counts as one byte, because 0 is an unknown size.
	f.Keys, f.Keep, f.Plain = packPrefixes(keys), l.Keep, max(len(c.plain), 1)
	whole = appendSummary(whole, f)
	if err := replaceFile(l.path(f.From), whole); err != nil {
		return err
	}
	f.size = int64(len(whole))
	l.bytes.Add(f.size)
	return nil
}

func appendChange(b []byte, c wire.Change) []byte {
	for _, n := range []int64{c.Rev.Main, c.Rev.Sub, int64(len(c.KV)), int64(len(c.Prev))} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return append(append(b, c.KV...), c.Prev...)
}

// cutChange is the inverse of appendChange. The change refers to b.
func cutChange(b []byte) (c wire.Change, rest []byte, _ error) {
	var fields [4]uint64
	for i := range fields {
		var n int
		if fields[i], n = binary.Uvarint(b); n <= 0 {
			return c, nil, damaged("a change is cut short")
		}
		b = b[n:]
	}
	c.Rev = wire.Rev{Main: int64(fields[0]), Sub: int64(fields[1])}
	for i, record := range []*wire.KV{&c.KV, &c.Prev} {
		size := fields[2+i]
		if size > uint64(len(b)) {
			return c, nil, damaged("a change is cut short")
		}
		*record, b = wire.KV(wire.BytesString(b[:size])), b[size:]
	}
	if c.KV == "" || c.KV.Check() != nil || c.Prev != "" && c.Prev.Check() != nil {
		return c, nil, damaged("a record is malformed")
	}
	return c, b, nil
}

// load finds the files of earlier runs, once. It deletes those before a gap.
func (l *Local) load() error {
	if l.loaded {
		return nil
	}
	names, err := l.ownFiles()
	if err != nil {
		return err
	}
	var files []*localFile
	var unusable []string
	for _, name := range slices.Backward(names) {
		path := filepath.Join(l.Dir, name.Name())
		f, err := readLocalSummary(path)
		if err != nil {
			return err
		}
		n, fits := followers(files, f)
		if !fits || l.path(f.From) != path {
			unusable = append(unusable, path)
			continue
		}
		for _, part := range files[n:] {
			unusable = append(unusable, l.path(part.From))
		}
		l.keptFor = max(l.keptFor, f.Keep)
		files = append(files[:n], f)
	}
	for _, path := range unusable {
		l.Logger.Warn("deleting a file of the local history", "file", path,
			"cause", "it is unfinished, damaged or part of another file, or a later file is missing")
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	var next birth
	for _, f := range files {
		next = next.before(f.Written, l.keep()/gapsInKeep)
		f.birth = next
	}
	slices.Reverse(files)
	for _, f := range files {
		l.next = f.Next
		l.bytes.Add(f.size)
	}
	l.files, l.loaded = files, true
	return nil
}

// followers returns how many of the later files, the newest first, come after f. The others are
// parts of f that a crash in a join has left. fits is false if there would be a gap after f.
func followers(later []*localFile, f *localFile) (n int, fits bool) {
	if f == nil {
		return 0, false
	}
	n = len(later)
	for n > 0 && later[n-1].From.Compare(f.Next) < 0 {
		n--
	}
	return n, len(later) == 0 || (n > 0 && later[n-1].From == f.Next)
}

// localName matches the name of a file of the history, also while it is being written.
var localName = regexp.MustCompile(`^[0-9a-f]{16}-[0-9a-f]{8}`)

// ownFiles lists the directory. It may be a volume, with other things in it.
func (l *Local) ownFiles() ([]os.DirEntry, error) {
	names, err := os.ReadDir(l.Dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return slices.DeleteFunc(names, func(e os.DirEntry) bool {
		return e.IsDir() || !localName.MatchString(e.Name())
	}), err
}

// removeAll deletes the files, and the directory unless the operator has put it on a disk.
func (l *Local) removeAll() error {
	if !vfs.PlaceOf(vfs.OS(), l.Dir).Pinned() {
		return os.RemoveAll(l.Dir)
	}
	names, err := l.ownFiles()
	for _, name := range names {
		err = errors.Join(err, os.Remove(filepath.Join(l.Dir, name.Name())))
	}
	return err
}

// readLocalHeader returns nil for a file that is damaged, or from a later release.
func readLocalHeader(path string) (*localFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	line, err := bufio.NewReader(file).ReadBytes('\n')
	if err != nil && !errors.Is(err, io.EOF) { // a failed read says nothing about the file
		return nil, err
	}
	f := &localFile{}
	if json.Unmarshal(checked(line), f) != nil || f.Format != localFormat {
		return nil, nil
	}
	f.size, err = file.Seek(0, io.SeekEnd)
	return f, err
}

// headerOf returns the first line of a file.
func (l *Local) headerOf(f *localFile) (*localFile, error) {
	header, err := readLocalHeader(l.path(f.From))
	if err == nil && header == nil {
		err = damaged("its first line is malformed")
	}
	if err != nil {
		return nil, &ObjectError{l.path(f.From), err}
	}
	return header, nil
}

// readFile is readDatabase for a file. It also returns the size of the changes in it.
func (l *Local) readFile(
	f *localFile, q Query, take func(wire.Change) bool,
) (next wire.Rev, size int, _ error) {
	data, err := os.ReadFile(l.path(f.From))
	if err != nil {
		return next, 0, err
	}
	_, sealed, _ := bytes.Cut(data, []byte("\n"))
	plain, err := Keys{}.open(sealed)
	if len(sealed) == 0 {
		err = damaged("it is cut short")
	}
	for rest := plain; len(rest) > 0 && err == nil; {
		var c wire.Change
		if c, rest, err = cutChange(rest); err != nil || c.Rev.Compare(q.From) < 0 {
			continue
		}
		if c.Rev.Compare(f.Next) >= 0 { // a join has replaced the file, and has then failed
			break
		}
		if c.Rev.Main > q.To || q.Keys.Contains(c.KV.Key()) && !take(c) {
			return c.Rev, len(plain), nil
		}
	}
	if err != nil {
		return next, 0, &ObjectError{l.path(f.From), err}
	}
	return f.Next, len(plain), nil
}
