package logging

import (
	"io"
	"os"
	"reflect"
	"sync"

	"gopkg.in/natefinch/lumberjack.v2"
)

// rotatingFile is a file of lumberjack whose Close also ends the goroutine that deletes old files.
// lumberjack has no call for that, so each start of an embedded member would leave a goroutine.
// The fork timberjack has one. But it gives rotated files other names than etcd does, and never
// deletes those with etcd's names.
type rotatingFile struct {
	mu   sync.Mutex
	file *lumberjack.Logger // nil after Close
}

// NewRotatingFile takes over a file that nobody has written to yet.
func NewRotatingFile(file *lumberjack.Logger) io.WriteCloser { return &rotatingFile{file: file} }

func (r *rotatingFile) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file == nil {
		return 0, os.ErrClosed
	}
	return r.file.Write(p)
}

func (r *rotatingFile) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	file := r.file
	if file == nil {
		return nil
	}
	r.file = nil
	// The goroutine reads this channel. Only a write sends to it, and no write comes any more.
	field := reflect.ValueOf(file).Elem().FieldByName("millCh")
	if field.Kind() == reflect.Chan && !field.IsNil() {
		reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Close()
	}
	return file.Close()
}
