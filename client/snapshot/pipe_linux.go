package snapshot

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

const openWithoutWait = syscall.O_NONBLOCK

// lacksReader reports whether the opening of path has failed because it is a pipe without a reader.
func lacksReader(path string, opening error) bool {
	info, err := os.Stat(path)
	return errors.Is(opening, syscall.ENXIO) && err == nil && info.Mode()&fs.ModeNamedPipe != 0
}
