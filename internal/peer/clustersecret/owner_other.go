//go:build !unix

package clustersecret

import "os"

func ownedByRoot(os.FileInfo) bool { return false }
