package testtime

import (
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/stretchr/testify/require"
)

// Assertions turns assertions into a check for UntilNoError. Their failures become its error.
func Assertions(assertions func(require.TestingT)) func() error {
	return func() error {
		var failures failureCollector
		var attempt sync.WaitGroup
		attempt.Go(func() { assertions(&failures) }) // FailNow ends its goroutine
		attempt.Wait()
		return failures.err
	}
}

type failureCollector struct{ err error }

func (c *failureCollector) Errorf(format string, args ...any) {
	c.err = errors.Join(c.err, fmt.Errorf(format, args...))
}

func (c *failureCollector) FailNow() {
	if c.err == nil {
		c.err = errors.New("an assertion has failed")
	}
	runtime.Goexit()
}
