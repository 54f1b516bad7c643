//go:build !linux

package vfs

// setDirect does nothing: other systems answer a read of an open file from their cache.
func setDirect(File, bool) bool { return false }
