// Package byurl opens a store of objects. Only its importers link the library for S3.
package byurl

import (
	"time"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/objects/s3"
)

// Open returns the store at a URL that objects.Parse accepts. It sends no request. release closes
// the connections of the store.
func Open(url string) (_ objects.Store, release func(), _ error) {
	store, release, err := openUntimed(url)
	if err != nil {
		return nil, nil, err
	}
	return objects.Timed(store), release, nil
}

// OpenWithin is Open for a member, which has to start while its store hangs: see objects.Late.
func OpenWithin(url string, patience time.Duration) (_ objects.Store, release func(), _ error) {
	return objects.Late(func() (objects.Store, func(), error) { return openUntimed(url) }, patience)
}

func openUntimed(url string) (_ objects.Store, release func(), _ error) {
	at, err := objects.Parse(url)
	if err != nil {
		return nil, nil, err
	}
	if at.Bucket == "" {
		return objects.Dir(at.Path), func() {}, nil
	}
	bucket, err := s3.Open(at)
	if err != nil {
		return nil, nil, err
	}
	return bucket, bucket.Close, nil
}
