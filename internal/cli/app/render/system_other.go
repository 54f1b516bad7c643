//go:build !unix

package render

import (
	"errors"
	"io/fs"
	"os"
)

// On Windows, a file gets the permissions of its folder. So all files count as equal in that.
func accessOf(fs.FileInfo) access { return private }

func setAccess(*os.File, access) (access, error) { return private, nil }

func tryLock(*os.File) error { return errors.ErrUnsupported }

func releaseLock(*os.File) {}
