package tlsfiles

import (
	"os"
	"sync"
)

// piped has the content of each pipe that an option has named. Certificates are read again for new
// connections, but a second read of a pipe finds nothing, or waits for ever.
var piped = struct {
	sync.Mutex
	byName map[string]pipe
}{byName: map[string]pipe{}}

type pipe struct {
	info    os.FileInfo
	content []byte
}

// readFile is os.ReadFile, but reads a pipe only once. The caller must not change the result.
func readFile(name string) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		return os.ReadFile(name)
	}
	piped.Lock()
	defer piped.Unlock()
	if p, ok := piped.byName[name]; ok && os.SameFile(p.info, info) {
		return p.content, nil
	}
	content, err := os.ReadFile(name)
	if err == nil && len(content) > 0 {
		piped.byName[name] = pipe{info, content}
	}
	return content, err
}
