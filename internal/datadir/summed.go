package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A summed file has the line "cairn KIND VERSION CHECKSUM", and then JSON. The checksum covers all
// that follows this line. So a reader takes no damaged file, and none of another kind or version.
type summed struct {
	name string // the kind and the version, such as "notes 1"
	end  string // follows the JSON
}

const maxSummed = 1 << 20 // bytes

var errBadSummed = errors.New("is damaged, or has an unknown version")

func (s summed) head(body []byte) string {
	sum := crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))
	return fmt.Sprintf("cairn %s %08x", s.name, sum)
}

// read leaves the value as it is if the file is missing.
func (s summed) read(d Dir, path string, value any) error {
	return s.readUpTo(d, path, maxSummed, value)
}

// readUpTo is read for a file with a limit of its own.
func (s summed) readUpTo(d Dir, path string, maxBytes int64, value any) error {
	b, err := vfs.ReadFile(d.fs(), path, maxBytes)
	if vfs.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	head, body, _ := bytes.Cut(b, []byte("\n"))
	if string(head) != s.head(body) || json.Unmarshal(body, value) != nil {
		return fmt.Errorf("cairn: %s %w", path, errBadSummed)
	}
	return nil
}

// encode returns the content of the file.
func (s summed) encode(value any) ([]byte, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	body = append(body, s.end...)
	return append([]byte(s.head(body)+"\n"), body...), nil
}

// write replaces the file durably.
func (s summed) write(d Dir, path string, value any) error {
	content, err := s.encode(value)
	if err != nil {
		return err
	}
	return d.putFile(path, string(content))
}

// readMember is read for a name in the directory of the member.
func (s summed) readMember(d Dir, name string, value any) error {
	path, err := d.memberFile(name)
	if err != nil {
		return err
	}
	return s.read(d, path, value)
}

// writeMember is write for a name in the directory of the member.
func (s summed) writeMember(d Dir, name string, value any) error {
	path, err := d.memberFile(name)
	if err != nil {
		return err
	}
	return s.write(d, path, value)
}
