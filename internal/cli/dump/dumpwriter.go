package dump

import (
	"bufio"
	"fmt"
)

// dumpFormat is the newest format of docs/format/dump.md.
const dumpFormat = 2

// incompleteDump ends a dump that has failed, so that no reader takes it for a whole one.
const incompleteDump = `{"error":"the dump is incomplete"}` + "\n"

// dumpWriter marks the beginning and the end of a dump in its first and last record. So each line
// is a key, as scripts and earlier releases expect. A record stays open until the next call.
type dumpWriter struct {
	out  *bufio.Writer
	keys int64
}

func (w *dumpWriter) add(key, value []byte, lease int64) error {
	b := w.out.AvailableBuffer()
	if w.keys > 0 {
		b = append(b, "}\n"...)
	}
	k, v := encodeField(key), encodeField(value)
	b = fmt.Appendf(b, `{"key":"%s","value":"%s"`, k.text, v.text)
	if lease != 0 {
		b = fmt.Appendf(b, `,"lease":"%d"`, lease)
	}
	if isBinaryData(key) || isBinaryData(value) {
		b = append(b, `,"base64":true`...)
	}
	if w.keys == 0 {
		b = fmt.Appendf(b, `,"dump_begin":%d`, dumpFormat)
	}
	w.keys++
	_, err := w.out.Write(b)
	return err
}

func (w *dumpWriter) finish() error {
	if w.keys > 0 {
		_, _ = w.out.WriteString(`,"dump_end":true}` + "\n") // Flush returns the error
	}
	return w.out.Flush()
}

func (w *dumpWriter) abort() {
	if w.keys > 0 {
		_, _ = w.out.WriteString("}\n")
	}
	_, _ = w.out.WriteString(incompleteDump)
	_ = w.out.Flush()
}
