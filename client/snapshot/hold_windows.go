package snapshot

import (
	"math"

	"golang.org/x/sys/windows"
)

// hold locks a file. If somebody else has done so, it waits or fails. The lock also ends with the
// process. Windows protects an open file by itself, but Save must close its file to rename it.
func hold(path string, wait bool) (release func(), ok bool) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return func() {}, false
	}
	// Unlike the handle of os.OpenFile, this one lets the holder rename or remove the file.
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	file, err := windows.CreateFile(name, windows.GENERIC_READ, share, nil, windows.OPEN_EXISTING,
		windows.FILE_FLAG_OPEN_REPARSE_POINT, 0)
	if err != nil {
		return func() {}, false
	}
	release = func() { _ = windows.CloseHandle(file) }
	how := uint32(windows.LOCKFILE_EXCLUSIVE_LOCK)
	if !wait {
		how |= windows.LOCKFILE_FAIL_IMMEDIATELY
	}
	// Other handles cannot write to a locked byte, so the byte lies far behind the data.
	at := &windows.Overlapped{OffsetHigh: math.MaxInt32}
	if windows.LockFileEx(file, how, 0, 1, 0, at) != nil {
		release()
		return func() {}, false
	}
	return release, true
}
