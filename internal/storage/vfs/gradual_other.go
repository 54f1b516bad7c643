//go:build !linux

package vfs

import "os"

// Only Linux tells whether others use a file. Elsewhere Gradual frees a file at once.

func openLarge(string) *os.File { return nil }
func lastUser(*os.File) bool    { return false }
