//go:build !unix

package datadir

import (
	"io"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// lockDirectory locks nothing. Windows itself refuses to move what another process has open.
func lockDirectory(_ vfs.FS, dir vfs.File, _ string) (io.Closer, error) { return dir, nil }
