package virtual

import (
	"context"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// HangStore makes the archive hang for the members that start from now on, as a network file
// system does whose server is down. Their calls ignore contexts, and go on after release.
func (c *Cluster) HangStore() (release func()) {
	hang, cancel := context.WithCancel(c.t.Context())
	c.hanging = &hangingStore{objects.Dir(c.ArchiveURL), hang.Done()}
	return func() {
		c.hanging = nil
		cancel()
	}
}

type hangingStore struct {
	store    objects.Store
	released <-chan struct{}
}

func (s *hangingStore) Create(ctx context.Context, name string, data []byte) error {
	<-s.released
	return s.store.Create(ctx, name, data)
}

func (s *hangingStore) Get(ctx context.Context, name string) ([]byte, error) {
	<-s.released
	return s.store.Get(ctx, name)
}

func (s *hangingStore) List(ctx context.Context, folder, after string) ([]objects.Item, error) {
	<-s.released
	return s.store.List(ctx, folder, after)
}

func (s *hangingStore) Delete(ctx context.Context, name string) error {
	<-s.released
	return s.store.Delete(ctx, name)
}
