package program

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
)

// NoteSources examines every source file of the server. go test remembers these files, and does not
// take a result from its cache when one of them has changed. An import of the server is not enough,
// because the linker omits unused code.
var NoteSources = sync.OnceFunc(func() {
	_, file, _, ok := runtime.Caller(0)
	if !ok {
		return
	}
	root := filepath.Dir(filepath.Dir(filepath.Dir(file)))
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
