package virtual

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// memoryStore is the store of an archive. It counts its calls, and what its listings pass.
type memoryStore struct {
	mu      sync.Mutex
	objects map[string][]byte
	calls   int64
	listed  int64
}

func newMemoryStore() *memoryStore { return &memoryStore{objects: map[string][]byte{}} }

func (s *memoryStore) begin() (end func()) {
	s.mu.Lock()
	s.calls++
	return s.mu.Unlock
}

func (s *memoryStore) Create(_ context.Context, name string, data []byte) error {
	defer s.begin()()
	if _, exists := s.objects[name]; exists {
		return objects.ErrExists
	}
	s.objects[name] = slices.Clone(data)
	return nil
}

func (s *memoryStore) Get(_ context.Context, name string) ([]byte, error) {
	defer s.begin()()
	data, exists := s.objects[name]
	if !exists {
		return nil, objects.ErrNotFound
	}
	return slices.Clone(data), nil
}

func (s *memoryStore) List(_ context.Context, folder, after string) ([]objects.Item, error) {
	defer s.begin()()
	prefix := strings.TrimPrefix(folder+"/", "/")
	found := map[string]objects.Item{}
	for name, data := range s.objects {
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
	s.listed += int64(len(found))
	return slices.SortedFunc(maps.Values(found), func(a, b objects.Item) int {
		return strings.Compare(a.Name, b.Name)
	}), nil
}

func (s *memoryStore) Delete(_ context.Context, name string) error {
	defer s.begin()()
	delete(s.objects, name)
	return nil
}

// snapshot returns a copy, whose listings do not count for the original.
func (s *memoryStore) snapshot() *memoryStore {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &memoryStore{objects: maps.Clone(s.objects), calls: s.calls, listed: s.listed}
}
