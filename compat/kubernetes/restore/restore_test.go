// Package restore tests an informer of client-go while its cluster goes back to the past.
package restore

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// keys shows each key as an object, with revisions as resource versions, as an API server does.
type keys struct {
	ctx context.Context
	c   *clientv3.Client
}

func object(key []byte, revision int64) *meta.PartialObjectMetadata {
	return &meta.PartialObjectMetadata{
		ObjectMeta: meta.ObjectMeta{Name: string(key), ResourceVersion: fmt.Sprint(revision)}}
}

func (keys) IsWatchListSemanticsUnSupported() bool { return true }

func (k keys) List(meta.ListOptions) (runtime.Object, error) {
	r, err := k.c.Get(k.ctx, "", clientv3.WithPrefix())
	if err != nil {
		return nil, err
	}
	list := &meta.PartialObjectMetadataList{}
	list.ResourceVersion = fmt.Sprint(r.Header.Revision)
	for _, kv := range r.Kvs {
		list.Items = append(list.Items, *object(kv.Key, kv.ModRevision))
	}
	return list, nil
}

func (k keys) Watch(o meta.ListOptions) (watch.Interface, error) {
	after, err := strconv.ParseInt(o.ResourceVersion, 10, 64)
	w := watch.NewRaceFreeFake()
	go func() {
		defer w.Stop()
		for r := range k.c.Watch(k.ctx, "", clientv3.WithPrefix(), clientv3.WithRev(after+1)) {
			if r.CompactRevision != 0 {
				w.Error(&apierrors.NewResourceExpired("compacted").ErrStatus)
			}
			for _, e := range r.Events {
				kind := watch.Modified
				if e.Type == clientv3.EventTypeDelete {
					kind = watch.Deleted
				}
				w.Action(kind, object(e.Kv.Key, e.Kv.ModRevision))
			}
		}
	}()
	return w, err
}

func TestAnInformerFollowsARestore(t *testing.T) {
	ctx := testtime.Context(t)
	must := func(detail any, err error) {
		if t.Helper(); err != nil {
			t.Fatalf("%v: %s", err, detail)
		}
	}

	cairn, err := process.BuildCairn()
	must("build", err)
	archive := t.TempDir()
	s, err := process.New(cairn, t.TempDir(), "--archive", archive, "--archive-key-file", "none")
	must("server", err)
	must("start", s.Start(ctx))
	defer func() { _ = s.Kill() }()
	testtime.Until(t, "a base", func() bool {
		done, _ := filepath.Glob(archive + "/*/base/*/done")
		return len(done) > 0
	})
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.Addr}})
	must("client", err)
	defer func() { _ = c.Close() }()
	informer := cache.NewSharedInformer(keys{ctx, c}, &meta.PartialObjectMetadata{}, 0)
	go informer.RunWithContext(ctx)
	shows := func(want ...string) {
		testtime.Until(t, fmt.Sprint("the objects ", want), func() bool {
			var got []string
			for _, o := range informer.GetStore().List() {
				got = append(got,
					o.(meta.Object).GetName()+"@"+o.(meta.Object).GetResourceVersion())
			}
			slices.Sort(got)
			return slices.Equal(want, got)
		})
	}
	for _, key := range []string{"changed", "deleted", "changed", "created"} {
		must(c.Put(ctx, key, ""))
	}
	must(c.Delete(ctx, "deleted"))
	shows("changed@4", "created@5")

	must("stop", s.Stop())
	must("wipe", os.RemoveAll(s.DataDir()))
	must(exec.Command(cairn.Path, "restore", archive, "--at", "rev:3", "--data-dir", s.DataDir(),
		"--initial-advertise-peer-urls", process.Advertised).CombinedOutput())
	must("start", s.Start(ctx))
	shows("changed@2", "deleted@3")
	put, err := c.Put(ctx, "new", "")
	must("put", err)
	shows("changed@2", "deleted@3", fmt.Sprint("new@", put.Header.Revision))
}
