//go:build !windows

package terminal

import "os"

// enableEscapes has nothing to do: only a console of Windows must be asked first.
func enableEscapes(*os.File) bool { return true }
