package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	readPiece = 1 << 20  // bytes that Read reads at once
	maxRead   = 64 << 20 // bytes that Read looks at
	maxLines  = 4 << 20  // bytes that Read returns
)

// Query selects lines of the log. Empty fields select all lines.
type Query struct {
	Keys  *wire.Range // lines that name a key in the range
	User  string      // also the name of a login that has failed
	Class string
	From  time.Time
	To    time.Time
	Limit int
}

// Read returns the newest lines that a query selects, the newest first. It reads the present file
// and the former ones that are not compressed, from their ends. more reports that it has not read
// everything: there are enough lines, or it has looked at many bytes, or the context has ended.
func (l *Log) Read(ctx context.Context, q *Query) (lines []string, more bool, err error) {
	r := &reader{q: q, ctx: ctx, left: maxRead}
	r.take = r.line
	if err := l.readBackwards(r); err != nil {
		return nil, false, err
	}
	return r.lines, r.more, nil
}

func (l *Log) readBackwards(r *reader) error {
	ext := filepath.Ext(l.cfg.Path)
	old, err := filepath.Glob(strings.TrimSuffix(l.cfg.Path, ext) + "-*" + ext)
	if err != nil {
		return err
	}
	slices.Sort(old) // the names have the times at which the files were full
	slices.Reverse(old)
	for _, name := range append([]string{l.cfg.Path}, old...) {
		if err := r.file(name); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if r.done {
			break
		}
	}
	return nil
}

type reader struct {
	take  func(line []byte)
	q     *Query
	ctx   context.Context
	left  int64 // bytes that may still be read
	files []os.FileInfo
	lines []string
	size  int  // of lines
	done  bool // nothing else is needed, or allowed
	more  bool // there may be more lines
}

// file reads one file. A file that was renamed after it was read is not read again.
func (r *reader) file(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(r.files, func(o os.FileInfo) bool { return os.SameFile(o, fi) }) {
		return nil
	}
	r.files = append(r.files, fi)
	var rest []byte // the end of a line whose begin is not read yet
	for end := fi.Size(); end > 0 && !r.done; {
		n := min(end, readPiece)
		if r.ctx.Err() != nil || r.left < n {
			r.done, r.more = true, true
			return nil
		}
		r.left -= n
		end -= n
		b := make([]byte, n, n+int64(len(rest)))
		if _, err := f.ReadAt(b, end); err != nil && err != io.EOF {
			return err
		}
		b = append(b, rest...)
		if end > 0 {
			i := bytes.IndexByte(b, '\n') + 1
			if i == 0 {
				rest = b
				continue
			}
			rest = b[:i]
			b = b[i:]
		}
		r.piece(b)
	}
	return nil
}

// piece looks at whole lines, the last one first.
func (r *reader) piece(b []byte) {
	for len(b) > 0 && !r.done {
		b = bytes.TrimSuffix(b, []byte("\n"))
		i := bytes.LastIndexByte(b, '\n') + 1
		r.take(b[i:])
		b = b[:i]
	}
}

func (r *reader) line(text []byte) {
	q := r.q
	if q.User != "" && !strings.ContainsFunc(q.User, isEscaped) &&
		!bytes.Contains(text, []byte(q.User)) {
		return // decoding takes much longer
	}
	var l line
	if json.Unmarshal(text, &l) != nil {
		return // an incomplete line
	}
	at, err := time.Parse(timeForm, l.Time)
	switch {
	case err != nil, !q.To.IsZero() && at.After(q.To):
		return
	case !q.From.IsZero() && at.Before(q.From):
		r.done = true // all others are older
		return
	case q.User != "" && l.User != q.User && l.Login != q.User,
		q.Class != "" && l.Class != q.Class,
		q.Keys != nil && !slices.ContainsFunc(l.Keys, func(k key) bool {
			return k.span().Overlaps(*q.Keys)
		}):
		return
	}
	if len(r.lines) == q.Limit || r.size > maxLines {
		r.done, r.more = true, true
		return
	}
	r.lines = append(r.lines, string(text))
	r.size += len(text)
}

// span returns the range that an operation touches. A key that was cut stands for all keys that
// begin with it.
func (k key) span() wire.Range {
	lo, hi := plain(k.Key, k.Key64), plain(k.End, k.End64)
	switch {
	case k.KeyLength > 0 && hi == "":
		return wire.Prefix(lo)
	case hi == "":
		return wire.One(lo)
	case hi == "\x00":
		hi = ""
	}
	return wire.Range{Lo: lo, Hi: hi}
}
