//go:build !unix

package datadir

// SameOwner does nothing on this system.
func SameOwner(string, ...string) error { return nil }
