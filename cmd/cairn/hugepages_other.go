//go:build !linux

package main

// hugePages does nothing on this system.
type hugePages struct{}

func (*hugePages) collapse() {}
