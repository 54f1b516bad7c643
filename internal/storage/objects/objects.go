// Package objects stores whole objects under names, and never overwrites one. It has the store in a
// directory. Package s3 has the one in a bucket, and package byurl opens either.
package objects

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/localpath"
)

// Errors that callers can tell apart.
var (
	ErrExists   = errors.New("the object exists")
	ErrNotFound = errors.New("the object is missing")
	// ErrRefused means that the store works, and that a retry gets the same response: for example,
	// a permission is missing, or the object is in cold storage.
	ErrRefused = errors.New("the store refuses the request")
)

// Refused marks an error as an ErrRefused, and keeps its text.
func Refused(err error) error { return refusal{err} }

type refusal struct{ error }

func (r refusal) Unwrap() []error { return []error{r.error, ErrRefused} }

// ProbeName is the object that Probe leaves.
const ProbeName = "probe"

// Store holds objects. Their names are paths with slashes. Many goroutines and processes may use a
// store at once. A call that has failed may still take effect, even later.
type Store interface {
	// Create stores an object durably, as a whole or not at all. Of all calls with one name, one
	// succeeds, and the others return ErrExists. The caller must never change data afterwards.
	Create(ctx context.Context, name string, data []byte) error
	// Get returns an object, or ErrNotFound.
	Get(ctx context.Context, name string) ([]byte, error)
	// List returns the objects and folders in a folder, sorted by name. "" is the top. The list may
	// have empty folders. The store may leave out the names up to after. A bucket does so, because
	// its listing has to pass a delete marker for each deleted object.
	List(ctx context.Context, folder, after string) ([]Item, error)
	// Delete removes an object, if it exists.
	Delete(ctx context.Context, name string) error
}

// Item is an object or a folder.
type Item struct {
	Name string // without its folder
	Size int64  // 0 for a folder
}

// Probe returns an error unless the store takes objects, and refuses to overwrite them.
func Probe(ctx context.Context, s Store) error {
	for range 2 {
		err := s.Create(ctx, ProbeName, []byte("cairn checks that it cannot overwrite this.\n"))
		if errors.Is(err, ErrExists) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return errors.New("the store overwrites objects in spite of \"If-None-Match: *\": " +
		"use another store, or use a directory and copy it")
}

// Location is where a store is.
type Location struct {
	Bucket string // empty for a directory
	Path   string // the directory, or the prefix in the bucket
}

// Parse reads "s3://BUCKET/PREFIX", "file://DIRECTORY" or the path of a directory.
func Parse(url string) (Location, error) {
	scheme, rest, isURL := strings.Cut(url, "://")
	bucket, prefix, _ := strings.Cut(rest, "/")
	switch {
	case !isURL && url != "" && !strings.HasPrefix(url, "s3:"):
		return Location{Path: url}, nil
	case scheme == "file" && rest != "":
		return Location{Path: localpath.OfFileURL(runtime.GOOS, rest)}, nil
	case strings.ContainsAny(bucket, ":@"): // the message must not repeat a secret
		return Location{}, errors.New("name only s3://BUCKET/PREFIX: set " +
			"AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the rest")
	case scheme == "s3" && bucket != "":
		return Location{Bucket: bucket, Path: strings.Trim(prefix, "/")}, nil
	}
	return Location{}, fmt.Errorf("%q is neither a directory nor s3://BUCKET/PREFIX", url)
}
