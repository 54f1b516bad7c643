package archive

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

const (
	journalFormat = 1
	// A journal is rewritten when it has journalSlack lines more than three for each needed moment.
	journalSlack = 1000
	// restorableStep keeps an idle member from writing a line each second.
	restorableStep = 10 * time.Second
)

// journalLine is one line of a journal. Each field may be missing.
type journalLine struct {
	Format     int       `json:"format,omitempty"`
	Restorable time.Time `json:"restorable,omitzero"`
	Moment     *noted    `json:"moment,omitempty"`
	Seen       sighting  `json:"seen,omitzero"`
}

func (l journalLine) appendTo(b []byte) []byte { return appendChecked(b, l) }

// checked returns the JSON of a line of appendChecked, or nil if the line is damaged.
func checked(line []byte) []byte {
	sum, text, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
	if string(sum) != fmt.Sprintf("%08x", crc32.ChecksumIEEE(text)) {
		return nil
	}
	return text
}

func appendChecked(b []byte, value any) []byte {
	text, _ := json.Marshal(value) // a line that fails here is skipped like a damaged one
	return fmt.Appendf(b, "%08x %s\n", crc32.ChecksumIEEE(text), text)
}

// journal is a file in the data directory with what a shipper must know after a restart. New lines
// are not synced: a lost one only makes the next moment Late.
type journal struct {
	path       string // empty for no file
	restorable time.Time
	seen       sighting
	saved      uint64 // index of the last moment in the file
	lines      int    // in the file; 0 if it has to be rewritten
}

func replaceFile(path string, data []byte) error {
	return vfs.ReplaceFile(vfs.OSAs(filepath.Dir(path)), path, data)
}

// read takes the lines of a file up to the first one that is damaged, or from a later release.
func (j *journal) read(data []byte, into *moments) {
	for line := range bytes.Lines(data) {
		var l journalLine
		if json.Unmarshal(checked(line), &l) != nil || l.Format > journalFormat {
			return
		}
		j.restorable = cmp.Or(l.Restorable, j.restorable)
		j.seen = cmp.Or(l.Seen, j.seen)
		if l.Moment != nil {
			into.add(*l.Moment)
		}
	}
}

// remember makes the next save rewrite the file, so that a new sighting outlasts a crash.
func (j *journal) remember(seen sighting) {
	if seen != j.seen {
		j.seen, j.lines = seen, 0
	}
}

// save adds what is new. A rewrite leaves out the moments before an entry that is archived.
func (j *journal) save(ms *moments, archived uint64, restorable time.Time) error {
	if j.path == "" {
		return nil
	}
	first, list, write := journalLine{Restorable: restorable}, ms.since(j.saved+1), appendFile
	switch {
	case j.lines == 0 || j.lines > journalSlack+3*ms.countAfter(archived):
		first.Format, first.Seen, write = journalFormat, j.seen, replaceFile
		list, j.lines = ms.needed(archived), 0
	case len(list) == 0 && restorable.Sub(j.restorable) < restorableStep:
		return nil
	}
	lines := first.appendTo(nil)
	for _, n := range list {
		lines, j.saved = journalLine{Moment: &n}.appendTo(lines), n.Index
	}
	j.restorable, j.lines = restorable, j.lines+1+len(list)
	err := write(j.path, lines)
	if err != nil {
		j.lines = 0
	}
	return err
}

func appendFile(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}
