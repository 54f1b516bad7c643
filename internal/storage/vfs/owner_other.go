//go:build !unix

package vfs

func ownerOf([]string) owner { return owner{} }
