package snapshot

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// packed are the first bytes of files that may contain a database file.
var packed = []struct {
	begin string
	what  string
}{
	{"\x1f\x8b", "gzip"},
	{"\x28\xb5\x2f\xfd", "zstd"},
	{"\xfd7zXZ\x00", "xz"},
	{"BZh", "bzip2"},
	{"\x04\x22\x4d\x18", "lz4"},
	{"PK\x03\x04", "zip"},
}

// foreign returns the error for a file that does not begin like a database file.
func (f *File) foreign(reason string) error {
	head := make([]byte, 512)
	n, _ := f.f.ReadAt(head, 0) // what cannot be read is not known
	for _, p := range packed {
		if bytes.HasPrefix(head[:n], []byte(p.begin)) {
			return fmt.Errorf("%w but a %s file: unpack it first", ErrNotDatabase, p.what)
		}
	}
	if bytes.HasPrefix(head, []byte("age-encryption.org/")) {
		return fmt.Errorf("%w: give it to \"cairn restore\" or \"cairn history --backup\" with "+
			"--archive-key-file, or decrypt it with \"age -d -i KEYFILE\"", ErrEncrypted)
	}
	// This is no ErrEncrypted: the armor keeps a reader from decrypting single pages.
	if bytes.HasPrefix(bytes.TrimSpace(head), []byte("-----BEGIN AGE ENCRYPTED FILE-----")) {
		return fmt.Errorf("%w but an armored file of age: decrypt it with \"age -d -i KEYFILE\"",
			ErrNotDatabase)
	}
	if bytes.HasPrefix(head, []byte("SQLite format 3\x00")) {
		return fmt.Errorf("%w of etcd but one of SQLite, as k3s has without etcd: "+
			"cairn cannot read it", ErrNotDatabase)
	}
	// bbolt writes its numbers in the byte order of the machine.
	if binary.BigEndian.Uint32(head[pageHeaderSize:]) == metaMagic {
		return fmt.Errorf("%w that cairn can read: a big-endian machine, such as s390x, wrote it. "+
			"Start etcd on it there, and copy the keys with \"cairn dump\" and \"cairn load\"",
			ErrNotDatabase)
	}
	if n == len(head) && string(head[257:262]) == "ustar" {
		return fmt.Errorf("%w but a tar archive: unpack it first", ErrNotDatabase)
	}
	return fmt.Errorf("%w: %s", ErrNotDatabase, reason)
}
