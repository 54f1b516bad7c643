package vfs

import "github.com/cairn-kv/cairn/internal/base/durable"

// ReplaceFile writes a small file durably. A crash leaves the old content or the new one.
func ReplaceFile(fs FS, path string, data []byte) error {
	return durable.Replace(durableSteps{fs}, path, data)
}

// Rename is durable when it returns.
func Rename(fs FS, from, to string) error { return durable.Rename(durableSteps{fs}, from, to) }

type durableSteps struct{ FS }

func (s durableSteps) WriteFile(path string, data []byte) error {
	return WriteFile(s.FS, path, data)
}

func (s durableSteps) SyncDir(dir string) error { return SyncDir(s.FS, dir) }
