package server

import (
	"errors"
	"slices"
	"sync"
)

// closers closes the parts of a member or a proxy, the last opened one first. A start that fails
// and a stop use the same stack, so they cannot differ.
type closers struct {
	stack []func() error
	once  sync.Once
	err   error
}

func (c *closers) push(f func()) { c.pushErr(func() error { f(); return nil }) }

func (c *closers) pushErr(f func() error) { c.stack = append(c.stack, f) }

// close closes all parts. A second call waits for the first, and returns the same error.
func (c *closers) close() error {
	c.once.Do(func() {
		for _, f := range slices.Backward(c.stack) {
			c.err = errors.Join(c.err, f())
		}
	})
	return c.err
}

// fail closes the parts of a start that has failed with err.
func (c *closers) fail(err error) error {
	if also := c.close(); also != nil {
		return errors.Join(err, also)
	}
	return err
}
