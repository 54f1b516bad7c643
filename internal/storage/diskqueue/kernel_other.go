//go:build !linux

package diskqueue

// Other systems cannot write a part of a file back, so their disks have no queue.

func deviceOf(File) (device uint64, known bool) { return 0, false }
func writeBack(File, int64, int64) error        { return nil }
func isCached(File, int64, int64) bool          { return true }
func readIn(File, int64, int64) error           { return nil }
