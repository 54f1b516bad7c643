//go:build !unix

package vfs

func fixedParent(string) bool { return false }

func otherDevice(string) bool { return false }
