package pebble

import (
	"errors"
	"os"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// unreadableTable is a lasting failure to open or read a table. Pebble takes it for corruption, and
// so reports it with the file, also when only a merge has read it.
type unreadableTable struct{ error }

func (u unreadableTable) Unwrap() error        { return u.error }
func (u unreadableTable) Is(target error) bool { return target == pebble.ErrCorruption }

// blamesFile reports whether an error of a read says something about the file. It lists the
// exceptions, because each file system has its own errors.
func blamesFile(err error) bool {
	return err != nil && !vfs.IsExhausted(err) && !errors.Is(err, os.ErrClosed)
}

// readTwice repeats a failed call for a table. One failure must not cost the member its data.
func readTwice[T any](path string, call func() (T, error)) (T, error) {
	result, err := call()
	if err == nil || !strings.HasSuffix(path, ".sst") && !strings.HasSuffix(path, ".blob") {
		return result, err
	}
	if result, err = call(); blamesFile(err) {
		err = unreadableTable{err}
	}
	return result, err
}
