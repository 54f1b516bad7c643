//go:build !linux

package wal

import "github.com/cairn-kv/cairn/internal/storage/vfs"

func nextData(_ vfs.File, from, to int64) extent { return extent{from, to} }
