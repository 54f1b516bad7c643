package program

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// NoteSources examines every source file of the server. go test remembers these files, and does not
// take a result from its cache when one of them has changed. An import of the server is not enough,
// because the linker omits unused code.
var NoteSources = sync.OnceFunc(func() {
	root, err := Root()
	if err != nil {
		return
	}
	_ = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return nil // then go test does not remember this file
		case d.IsDir() && (d.Name() == "bench" || d.Name() == "compat" ||
			strings.HasPrefix(d.Name(), ".") && path != root):
			return fs.SkipDir
		case strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go"),
			d.Name() == "go.mod":
			_, _ = os.Stat(path)
		}
		return nil
	})
})
