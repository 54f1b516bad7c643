//go:build !linux

package render

import (
	"errors"
	"os"
)

// Only Linux can sync one file system, and wait for the result.

func deviceOf(*os.File) (uint64, bool) { return 0, false }

func syncsAsAWhole(*os.File) bool { return false }

func syncFileSystem(*os.File) error { return errors.ErrUnsupported }
