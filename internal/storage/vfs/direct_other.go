//go:build !linux

package vfs

import "os"

func openDirect(string) *os.File { return nil }
