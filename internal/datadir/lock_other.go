//go:build !unix

package datadir

import "github.com/cairn-kv/cairn/internal/storage/vfs"

// lockedByOther locks nothing. Windows itself refuses to move what another process has open.
func lockedByOther(vfs.File) bool { return false }
