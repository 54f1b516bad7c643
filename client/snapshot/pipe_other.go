//go:build !linux

package snapshot

// Go cannot poll a named pipe on each system. So here the opening itself waits for the reader.
const openWithoutWait = 0

func lacksReader(string, error) bool { return false }
