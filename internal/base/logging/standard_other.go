//go:build !unix

package logging

import "os"

// withoutSignal has nothing to do: only Unix has SIGPIPE.
func withoutSignal(f *os.File) *os.File { return f }
