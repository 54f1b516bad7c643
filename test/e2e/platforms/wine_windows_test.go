//go:build e2e && wine

package platforms

import _ "unsafe" // for go:linkname

// Wine 8 lacks the call with which os.RemoveAll deletes a file, so each t.TempDir would fail its
// test. This switch of Go's own tests selects the call for older versions of Windows.
//
//go:linkname deleteAsOlderWindows internal/syscall/windows.TestDeleteatFallback
var deleteAsOlderWindows bool

func init() { deleteAsOlderWindows, underWine8 = true, true }
