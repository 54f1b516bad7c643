//go:build !unix || aix || solaris

package snapshot

import "runtime"

// hold needs no lock on Windows, which refuses to remove a file that is open.
func hold(string, bool) (release func(), ok bool) { return func() {}, runtime.GOOS == "windows" }
