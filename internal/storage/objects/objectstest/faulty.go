// Package objectstest has a store in memory, and lets the calls of any store fail, hang or be slow.
package objectstest

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// Method names a method of objects.Store.
type Method string

// The methods of a store.
const (
	Create Method = "create"
	Get    Method = "get"
	List   Method = "list"
	Delete Method = "delete"
)

// Call is one call of a store.
type Call struct {
	Method Method
	Name   string // of the object, or of the folder for List
	// Run lets the call take effect. A Fault that returns an error may also use it later.
	Run func() error
}

// Fault decides whether and when a call takes effect, and returns the error for the caller. If it
// returns nil without Run, the caller gets an empty result.
type Fault func(context.Context, Call) error

// Fail returns err, and the call has no effect.
func Fail(err error) Fault {
	return func(context.Context, Call) error { return err }
}

// Delay waits before each call. A call whose context ends meanwhile has no effect.
func Delay(delay time.Duration) Fault {
	return func(ctx context.Context, c Call) error {
		select {
		case <-time.After(delay):
			return c.Run()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Hang blocks each call until released is closed. Like a file system, it ignores the context.
func Hang(released <-chan struct{}) Fault {
	return func(_ context.Context, c Call) error {
		<-released
		return c.Run()
	}
}

// If limits a fault to the calls that match.
func (f Fault) If(matches func(Call) bool) Fault {
	return func(ctx context.Context, c Call) error {
		if matches(c) {
			return f(ctx, c)
		}
		return c.Run()
	}
}

// On limits a fault to one method.
func (f Fault) On(method Method) Fault {
	return f.If(func(c Call) bool { return c.Method == method })
}

// Named limits a fault to the names that contain a text.
func (f Fault) Named(text string) Fault {
	return f.If(func(c Call) bool { return strings.Contains(c.Name, text) })
}

// Faulty is a store whose calls pass a Fault.
type Faulty struct {
	store objects.Store
	fault atomic.Pointer[Fault]
}

// Wrap adds a fault, which may be nil. Direct users of the store do not see it.
func Wrap(store objects.Store, fault Fault) *Faulty {
	s := &Faulty{store: store}
	s.SetFault(fault)
	return s
}

// SetFault replaces the fault for all later calls. nil means no fault.
func (s *Faulty) SetFault(fault Fault) (previous Fault) {
	if old := s.fault.Swap(&fault); old != nil {
		return *old
	}
	return nil
}

func (s *Faulty) do(ctx context.Context, method Method, name string, run func() error) error {
	if fault := *s.fault.Load(); fault != nil {
		return fault(ctx, Call{method, name, run})
	}
	return run()
}

// Create implements objects.Store.
func (s *Faulty) Create(ctx context.Context, name string, data []byte) error {
	return s.do(ctx, Create, name, func() error { return s.store.Create(ctx, name, data) })
}

// Get implements objects.Store.
func (s *Faulty) Get(ctx context.Context, name string) ([]byte, error) {
	var data []byte
	err := s.do(ctx, Get, name, func() (err error) {
		data, err = s.store.Get(ctx, name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// List implements objects.Store.
func (s *Faulty) List(ctx context.Context, folder, after string) ([]objects.Item, error) {
	var items []objects.Item
	err := s.do(ctx, List, folder, func() (err error) {
		items, err = s.store.List(ctx, folder, after)
		return err
	})
	if err != nil {
		return nil, err
	}
	return items, nil
}

// Delete implements objects.Store.
func (s *Faulty) Delete(ctx context.Context, name string) error {
	return s.do(ctx, Delete, name, func() error { return s.store.Delete(ctx, name) })
}
