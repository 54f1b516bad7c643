//go:build !linux

package wal

import "github.com/cairn-kv/cairn/internal/storage/vfs"

func dropCached(vfs.File, int64, int64) {}
