//go:build !linux

package wal

import (
	"errors"

	"github.com/cairn-kv/cairn/internal/base/errno"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

const noDescriptor = ^uintptr(0)

// lockFile relies on the lock of the directory alone.
func lockFile(f vfs.File) (vfs.File, error) { return f, nil }

// unsupported reports whether the file system cannot do something optional.
func unsupported(err error) bool {
	return errors.Is(err, errors.ErrUnsupported) || errno.IsInvalid(err)
}
