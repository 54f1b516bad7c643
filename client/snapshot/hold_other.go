//go:build (!unix && !windows) || aix || solaris

package snapshot

// hold has no lock on this system, so no run removes the file of another one.
func hold(string, bool) (release func(), ok bool) { return func() {}, false }
