package launcher

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/cairn-kv/cairn/test/testtime"
)

// Output collects what a process prints.
type Output struct {
	catchUp func() // if not nil, takes what the process has printed since the last read

	mu sync.Mutex
	b  bytes.Buffer
}

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *Output) String() string {
	if o.catchUp != nil {
		o.catchUp()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// Await waits until the output has a text. A failure shows the output.
func (o *Output) Await(t testing.TB, text string) {
	t.Helper()
	testtime.UntilNoError(t, strconv.Quote(text), func() error {
		printed := o.String()
		if !strings.Contains(printed, text) {
			return errors.New(printed)
		}
		return nil
	})
}
