package move

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	toolswatch "k8s.io/client-go/tools/watch"

	"github.com/cairn-kv/cairn/test/testtime"
)

// clients create, change, delete and list objects all the time.
type clients struct {
	kind string // the kind of the objects
	api  string // their group and version
	work sync.WaitGroup

	mu           sync.Mutex
	acknowledged map[string]event // the last change of each object
	deleting     map[string]bool  // objects that are deleted now
	calls        int
	slowest      time.Duration
	failed       []error // calls that client-go gave up
}

// write creates objects, updates each one twice, and deletes every third.
func (c *clients) write(ctx context.Context, objects dynamic.ResourceInterface, name string) {
	for i := 0; ctx.Err() == nil; i++ {
		o := c.object(fmt.Sprintf("%s-%05d", name, i))
		for count := range int64(3) {
			_ = unstructured.SetNestedField(o.Object, count, "spec", "count")
			if o = c.change(objects, o, count); o == nil {
				return
			}
			// real time: the pace of the load.
			time.Sleep(10 * time.Millisecond) // about what a busy controller does
		}
		if i%3 == 0 && !c.delete(objects, o) {
			return
		}
	}
}

func (c *clients) object(name string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{Object: map[string]any{
		"spec": map[string]any{"count": int64(0)}}}
	o.SetAPIVersion(c.api)
	o.SetKind(c.kind)
	o.SetName(name)
	return o
}

// change creates an object if count is 0, and updates it otherwise. A call that fails is made again
// until it succeeds, as a controller does.
func (c *clients) change(objects dynamic.ResourceInterface, o *unstructured.Unstructured,
	count int64) *unstructured.Unstructured {
	e := event{kind: watch.Modified, name: o.GetName(), count: count}
	for again := false; ; again = true {
		var out *unstructured.Unstructured
		ok := c.call(e, func(ctx context.Context) (err error) {
			if count == 0 {
				e.kind = watch.Added
				out, err = objects.Create(ctx, o, metav1.CreateOptions{})
			} else {
				out, err = objects.Update(ctx, o, metav1.UpdateOptions{})
			}
			if again && (apierrors.IsAlreadyExists(err) || apierrors.IsConflict(err)) {
				// The call that failed has changed the object nevertheless.
				out, err = objects.Get(ctx, o.GetName(), metav1.GetOptions{})
				if err == nil && countOf(out) != count {
					err = fmt.Errorf("the count is %d", countOf(out))
				}
			}
			return err
		})
		if ok {
			e.revision = revisionOf(out)
			c.mu.Lock()
			c.acknowledged[e.name] = e
			c.mu.Unlock()
			return out
		}
		if c.lost() {
			return nil
		}
	}
}

func (c *clients) delete(objects dynamic.ResourceInterface, o *unstructured.Unstructured) bool {
	e := event{kind: watch.Deleted, name: o.GetName(), count: countOf(o)}
	c.mu.Lock()
	c.deleting[e.name] = true
	c.mu.Unlock()
	for again := false; ; again = true {
		ok := c.call(e, func(ctx context.Context) error {
			err := objects.Delete(ctx, e.name, metav1.DeleteOptions{})
			if again && apierrors.IsNotFound(err) {
				return nil
			}
			return err
		})
		if ok {
			c.mu.Lock()
			c.acknowledged[e.name] = e
			c.mu.Unlock()
			return true
		}
		if c.lost() {
			return false
		}
	}
}

// list reads all objects again and again. Each list must have every change that was acknowledged
// before the list began.
func (c *clients) list(ctx context.Context, objects dynamic.ResourceInterface) {
	for ctx.Err() == nil {
		want := map[string]event{}
		c.mu.Lock()
		for name, e := range c.acknowledged {
			if !c.deleting[name] {
				want[name] = e
			}
		}
		c.mu.Unlock()
		var got *unstructured.UnstructuredList
		if !c.call("list", func(ctx context.Context) (err error) {
			got, err = objects.List(ctx, metav1.ListOptions{})
			return err
		}) {
			continue
		}
		for _, o := range got.Items {
			if countOf(&o) >= want[o.GetName()].count {
				delete(want, o.GetName())
			}
		}
		c.mu.Lock()
		for name, e := range want {
			if !c.deleting[name] {
				c.failed = append(c.failed, fmt.Errorf("a list at revision %s lacks %v",
					got.GetResourceVersion(), e))
				break
			}
		}
		c.mu.Unlock()
		// real time: the pace of the load.
		time.Sleep(50 * time.Millisecond)
	}
}

// call makes one call, which client-go repeats if the API server asks for that.
func (c *clients) call(what any, f func(context.Context) error) bool {
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	begin := time.Now()
	err := f(ctx)
	// real time: a figure for the report.
	took := time.Since(begin)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls++
	c.slowest = max(c.slowest, took)
	if err != nil {
		c.failed = append(c.failed, fmt.Errorf("%s: %v, after %d ms: %w", begin.Format("15:04:05.000"),
			what, took.Milliseconds(), err))
	}
	return err == nil
}

// lost reports whether so many calls have failed that it makes no sense to go on.
func (c *clients) lost() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.failed) > 100
}

// take returns what has happened since the last call of take.
func (c *clients) take() (calls int, slowest time.Duration, failed []error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	calls, slowest, failed = c.calls, c.slowest, c.failed
	c.calls, c.slowest, c.failed = 0, 0, nil
	return calls, slowest, failed
}

// watcher keeps the events that it gets.
type watcher struct {
	name string
	mu   sync.Mutex
	got  []event
	err  error
}

// watchFrom watches objects from a revision on. client-go makes the watch again when it ends.
func watchFrom(t *testing.T, name string, objects dynamic.ResourceInterface,
	revision string) *watcher {
	w := &watcher{name: name}
	r, err := toolswatch.NewRetryWatcherWithContext(t.Context(), revision, &cache.ListWatch{
		WatchFuncWithContext: objects.Watch})
	if err != nil {
		t.Fatal(err)
	}
	go func() { // ends with the context of the test
		for e := range r.ResultChan() {
			o, ok := e.Object.(*unstructured.Unstructured)
			if !ok || e.Type == watch.Error {
				w.fail(apierrors.FromObject(e.Object))
				continue
			}
			w.add(e.Type, o)
		}
		w.fail(errors.New("the watch has ended"))
	}()
	return w
}

func (w *watcher) add(kind watch.EventType, o *unstructured.Unstructured) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.got = append(w.got, event{kind, o.GetName(), countOf(o), revisionOf(o)})
}

func (w *watcher) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = err
	}
}

// until waits until the watcher has an event, and returns all events up to it.
func (w *watcher) until(last event) (got []event, err error) {
	_ = testtime.Poll(context.Background(), func() error { // the caller reports what is missing
		w.mu.Lock()
		defer w.mu.Unlock()
		got, err = w.got, w.err
		if err != nil || (len(got) > 0 && got[len(got)-1].name == last.name) {
			return nil
		}
		return errors.New("the last event is missing")
	})
	return got, err
}

func countOf(o *unstructured.Unstructured) int64 {
	n, _, _ := unstructured.NestedInt64(o.Object, "spec", "count")
	return n
}

func revisionOf(o *unstructured.Unstructured) int64 {
	n, _ := strconv.ParseInt(o.GetResourceVersion(), 10, 64)
	return n
}
