package bulk

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// spooled begins a Write in the file of a spool. Its key, its Needs and its value follow. Package
// gob would do the same, but adds 250 KB to cairn-client.
type spooled struct {
	KeySize   int64
	NeedsSize int64
	ValueSize int64
	Lease     int64
	Seen      int64
	Created   int64
	Sum       uint64
	Delete    bool
	MayEnd    bool
	Harmless  bool
}

// writeSpooled leaves its errors to the Flush of out.
func writeSpooled(out *bufio.Writer, w Write) {
	_ = binary.Write(out, binary.NativeEndian, spooled{KeySize: int64(len(w.Key)),
		NeedsSize: int64(len(w.Needs)), ValueSize: int64(len(w.Value)), Lease: w.Lease,
		Seen: w.Seen, Created: w.Created, Sum: w.Sum, Delete: w.Delete, MayEnd: w.MayEnd,
		Harmless: w.Harmless})
	for _, text := range [...]string{w.Key, w.Needs, w.Value} {
		_, _ = out.WriteString(text)
	}
}

// readSpooled reads a Write up to its value. The error is io.EOF only between two of them.
func readSpooled(in io.Reader) (_ Write, valueSize int64, _ error) {
	var h spooled
	if err := binary.Read(in, binary.NativeEndian, &h); err != nil {
		return Write{}, 0, err
	}
	keys := make([]byte, h.KeySize+h.NeedsSize)
	if _, err := io.ReadFull(in, keys); err != nil {
		return Write{}, 0, fmt.Errorf("read a key from the temporary file: %v", err)
	}
	return Write{Key: string(keys[:h.KeySize]), Needs: string(keys[h.KeySize:]), Lease: h.Lease,
		Seen: h.Seen, Created: h.Created, Sum: h.Sum, Delete: h.Delete, MayEnd: h.MayEnd,
		Harmless: h.Harmless}, h.ValueSize, nil
}
