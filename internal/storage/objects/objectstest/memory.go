package objectstest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// Memory is a store in memory, which can have a fault. Like objects.Dir, it ignores contexts.
// Use its fields only while no call runs, or in a Snapshot.
type Memory struct {
	*Faulty
	Objects map[string][]byte
	Calls   int64 // that have taken effect
	Listed  int64 // the items of all listings

	mu sync.Mutex
}

// NewMemory returns an empty store without a fault.
func NewMemory() *Memory {
	s := &Memory{Objects: map[string][]byte{}}
	s.Faulty = Wrap((*soundMemory)(s), nil)
	return s
}

// Snapshot returns a copy without a fault, whose calls do not count for the original.
func (s *Memory) Snapshot() *Memory {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := NewMemory()
	c.Objects, c.Calls, c.Listed = maps.Clone(s.Objects), s.Calls, s.Listed
	return c
}

// Lose deletes the objects whose names contain a text.
func (s *Memory) Lose(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.Objects, func(name string, _ []byte) bool {
		return strings.Contains(name, text)
	})
}

// soundMemory is the store behind the fault of a Memory.
type soundMemory Memory

func (s *soundMemory) begin() (end func()) {
	s.mu.Lock()
	s.Calls++
	return s.mu.Unlock
}

func (s *soundMemory) Create(_ context.Context, name string, data []byte) error {
	defer s.begin()()
	if _, exists := s.Objects[name]; exists {
		return objects.ErrExists
	}
	s.Objects[name] = slices.Clone(data)
	return nil
}

func (s *soundMemory) Get(_ context.Context, name string) ([]byte, error) {
	defer s.begin()()
	data, exists := s.Objects[name]
	if !exists {
		return nil, objects.ErrNotFound
	}
	return slices.Clone(data), nil
}

func (s *soundMemory) List(_ context.Context, folder, after string) ([]objects.Item, error) {
	defer s.begin()()
	prefix := strings.TrimPrefix(folder+"/", "/")
	found := map[string]objects.Item{}
	for name, data := range s.Objects {
		rest, inside := strings.CutPrefix(name, prefix)
		if !inside || rest <= after {
			continue
		}
		item := objects.Item{Name: rest, Size: int64(len(data))}
		if child, _, isFolder := strings.Cut(rest, "/"); isFolder {
			item = objects.Item{Name: child}
		}
		found[item.Name] = item
	}
	s.Listed += int64(len(found))
	return slices.SortedFunc(maps.Values(found), func(a, b objects.Item) int {
		return strings.Compare(a.Name, b.Name)
	}), nil
}

func (s *soundMemory) Delete(_ context.Context, name string) error {
	defer s.begin()()
	delete(s.Objects, name)
	return nil
}
