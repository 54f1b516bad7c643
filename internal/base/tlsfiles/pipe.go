package tlsfiles

import (
	"io"
	"os"
	"sync"
	"syscall"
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

// readFile is os.ReadFile, but waits for the writer of a pipe only once. Later it returns the same
// content, unless a writer has a new one. The caller must not change the result.
func readFile(name string) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil || info.Mode()&os.ModeNamedPipe == 0 {
		return os.ReadFile(name)
	}
	piped.Lock()
	defer piped.Unlock()
	if p, ok := piped.byName[name]; ok && os.SameFile(p.info, info) {
		if fresh := readAgain(name); len(fresh) > 0 {
			p.content = fresh
			piped.byName[name] = p
		}
		return p.content, nil
	}
	content, err := os.ReadFile(name)
	if err == nil && len(content) > 0 {
		piped.byName[name] = pipe{info, content}
	}
	return content, err
}

// readAgain returns nothing if the pipe has no writer. A program may fill a named pipe for each
// reader, and so renews a certificate.
func readAgain(name string) []byte {
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }() // it was only read
	content, err := io.ReadAll(f)
	if err != nil {
		return nil
	}
	return content
}
