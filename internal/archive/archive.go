package archive

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// Archive is a store with timelines.
type Archive struct {
	URL   string // for messages
	Store objects.Store
	Keys  Keys
	// Only is the name of the timeline that Find has to choose. It may be empty.
	Only string

	bookmarks *bookmarks
}

// New returns an archive that remembers where its listings have ended. A process that reads again
// and again needs that.
func New(url string, store objects.Store, keys Keys) *Archive {
	return &Archive{URL: url, Store: store, Keys: keys,
		bookmarks: &bookmarks{marks: map[string]bookmark{}}}
}

const (
	stampLayout = "20060102T150405Z"
	perFolder   = 1000 // log objects
)

var timelinePattern = regexp.MustCompile(`^\d{8}T\d{6}Z-[0-9a-f]{1,16}$`)

// IsTimeline reports whether a folder has the name of a timeline.
func IsTimeline(name string) bool { return timelinePattern.MatchString(name) }

// SplitURL splits "URL/TIMELINE". The timeline is empty if the URL names none.
func SplitURL(url string) (archive, timeline string) {
	dir, name := filepath.Split(strings.TrimRight(url, "/"))
	switch {
	case !IsTimeline(name):
		return url, ""
	case dir == "":
		return ".", name
	}
	return dir, name
}

// URLOf returns the URL of a timeline or an object.
func (a *Archive) URLOf(name string) string { return strings.TrimRight(a.URL, "/") + "/" + name }

func stamp(t time.Time) string { return t.UTC().Format(stampLayout) }

func belongsTo(timeline string, id cluster.ID) bool {
	return strings.HasSuffix(timeline, "-"+id.String())
}

// markerName returns the name of an object at the top that says something about a timeline whose
// last log object has a number. Only the name counts, so one listing shows all markers.
func markerName(kind, timeline string, number uint64) string {
	return fmt.Sprintf("%s-%s-%09d", kind, timeline, number)
}

func (a *Archive) createMarker(ctx context.Context, name string) error {
	return a.createOwn(ctx, name, []byte("A command of cairn has left this marker.\n"))
}

func folderName(number uint64) string { return fmt.Sprintf("%06d", number/perFolder) }

func logFolder(timeline string, number uint64) string {
	return timeline + "/log/" + folderName(number)
}

func logName(timeline string, number uint64) string {
	return fmt.Sprintf("%s/%09d", logFolder(timeline, number), number)
}

func doneName(base string) string { return base + "/done" }

func partName(base string, n int) string { return fmt.Sprintf("%s/part-%06d", base, n) }

// ObjectError reports an object that is missing or unusable. The store itself works.
type ObjectError struct {
	URL string
	Err error
}

func (e *ObjectError) Error() string { return e.URL + ": " + e.Err.Error() }
func (e *ObjectError) Unwrap() error { return e.Err }

func (a *Archive) fault(name string, err error) error { return &ObjectError{a.URLOf(name), err} }

func isFault(err error) bool {
	_, ok := errors.AsType[*ObjectError](err)
	return ok
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("the object is damaged: "+format, args...)
}

// get returns a fault only after two negative responses, and takes an object for missing only if
// a listing lacks it, too. Callers delete or skip data because of a fault. Some stores refuse a
// request for an object that does not exist, so the listing also tells a refusal from a loss.
func (a *Archive) get(ctx context.Context, name string) ([]byte, error) {
	data, err := a.getOnce(ctx, name)
	if !isFault(err) {
		return data, err
	}
	listed, listErr := a.present(ctx, path.Dir(name), "")
	_, exists := listed[name] // perhaps it is empty
	data, err = a.getOnce(ctx, name)
	switch {
	case isRefusal(err) && listErr == nil && !exists:
		err = a.fault(name, objects.ErrNotFound)
	case !errors.Is(err, objects.ErrNotFound):
	case listErr != nil:
		err = fmt.Errorf("%s: %w", a.URLOf(path.Dir(name)), listErr)
	case listed[name]:
		err = fmt.Errorf("%s: the store lists the object, but does not return it: try again",
			a.URLOf(name))
	}
	return data, err
}

func (a *Archive) getOnce(ctx context.Context, name string) ([]byte, error) {
	data, err := a.Store.Get(ctx, name)
	if errors.Is(err, objects.ErrNotFound) || errors.Is(err, objects.ErrRefused) {
		return nil, a.fault(name, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", a.URLOf(name), err)
	}
	return data, nil
}
