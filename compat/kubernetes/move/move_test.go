package move

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	"k8s.io/apiextensions-apiserver/test/integration/fixtures"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var (
	version = flag.String("etcd", "3.6", "the version of etcd: 3.6 or 3.7")
	keep    = flag.String("keep", "", "a directory in which the data and logs of all servers stay")
	drop    = flag.Bool("drop", false, "drop an event of each watcher: the test has to fail")
)

func TestMove(t *testing.T) {
	dir := *keep
	if dir == "" {
		dir = t.TempDir()
	}
	check(t, os.MkdirAll(dir, 0o700))
	etcd, cairn, err := process.Build()
	check(t, err)
	if *version != "3.7" {
		etcd, err = process.BuildEtcd(*version)
		check(t, err)
	}
	logToFile(t, dir)
	store := startCluster(t, etcd, dir)

	// Two API servers share the cluster, as in a control plane of several machines. One has a watch
	// cache. The other one passes each watch and list on.
	t.Setenv("KUBE_INTEGRATION_ETCD_URL", store.endpoints())
	cached := startAPIServer(t)
	direct := startAPIServer(t, "--watch-cache=false")
	c, resource := defineKind(t, cached)
	objects := func(c *rest.Config) dynamic.ResourceInterface {
		return dynamic.NewForConfigOrDie(c).Resource(resource)
	}

	var none *unstructured.UnstructuredList
	testtime.UntilNoError(t, "the new kind at the other API server", func() error {
		none, err = objects(direct).List(t.Context(), metav1.ListOptions{})
		return err
	})
	begin := none.GetResourceVersion()
	watchers := []*watcher{
		watchFrom(t, "watch, cached", objects(cached), begin),
		watchFrom(t, "watch, direct", objects(direct), begin),
		inform(t, "informer, cached", cached, resource),
		inform(t, "informer, direct", direct, resource),
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer c.work.Wait()
	defer cancel()
	for i, config := range []*rest.Config{cached, direct} {
		c.work.Go(func() { c.write(ctx, objects(config), fmt.Sprintf("a%d", i)) })
		c.work.Go(func() { c.write(ctx, objects(config), fmt.Sprintf("b%d", i)) })
		c.work.Go(func() { c.list(ctx, objects(config)) })
	}

	step := func(name string, f func()) {
		t.Helper()
		start := time.Now()
		defer func() {
			calls, slowest, failed := c.take()
			t.Logf("%-26s %6.1f s, %5d calls, the slowest took %4d ms, %d failed", name,
				// real time: a figure for the report.
				time.Since(start).Seconds(), calls, slowest.Milliseconds(), len(failed))
			for _, err := range failed[:min(len(failed), 10)] {
				t.Errorf("a call failed: %v", err)
			}
		}()
		f()
	}
	// real time: the least duration of the load between two steps.
	rest := func() { time.Sleep(3 * time.Second) }
	step("etcd "+*version, rest)
	for i := range store.members {
		step(fmt.Sprintf("cairn takes over member %d", i+1), func() {
			store.takeOver(store.next(cairn), cairn)
		})
	}
	step("cairn", rest)
	for i := range store.members {
		step(fmt.Sprintf("an etcd replaces member %d", i+1), func() {
			store.replace(store.next(etcd), etcd)
		})
	}
	step("etcd "+*version, rest)
	cancel()
	c.work.Wait()

	// The history as the storage has it now is the measure for what watchers got meanwhile.
	last := c.change(objects(direct), c.object("last"), 0)
	if last == nil {
		t.Fatal("the last write failed")
	}
	end := event{watch.Added, "last", 0, revisionOf(last)}
	all, err := watchFrom(t, "all", objects(direct), begin).until(end)
	check(t, err)
	check(t, complete(all, c.acknowledged))
	for _, w := range watchers {
		got, err := w.until(end)
		if *drop {
			got = slices.Delete(slices.Clone(got), len(got)/2, len(got)/2+1)
		}
		if err == nil {
			err = missed(all, got)
		}
		if err != nil {
			t.Errorf("%s: %v", w.name, err)
		}
	}
	t.Logf("%d objects, %d events, %d watchers", len(c.acknowledged), len(all), len(watchers))
}

// defineKind defines a new kind of objects, and returns clients for it.
func defineKind(t *testing.T, config *rest.Config) (*clients, schema.GroupVersionResource) {
	crd := fixtures.NewRandomNameV1CustomResourceDefinition(apiextensions.ClusterScoped)
	definitions, err := clientset.NewForConfig(config)
	check(t, err)
	crd, err = fixtures.CreateNewV1CustomResourceDefinition(crd, definitions,
		dynamic.NewForConfigOrDie(config))
	check(t, err)
	resource := schema.GroupVersionResource{Group: crd.Spec.Group,
		Version: crd.Spec.Versions[0].Name, Resource: crd.Spec.Names.Plural}
	c := &clients{kind: crd.Spec.Names.Kind, api: resource.GroupVersion().String(),
		acknowledged: map[string]event{}, deleting: map[string]bool{}}
	return c, resource
}

// logToFile moves the log of the API servers out of the way, and shows its end if the test fails.
func logToFile(t *testing.T, dir string) {
	file := filepath.Join(dir, "apiserver.log")
	flags := flag.NewFlagSet("klog", flag.PanicOnError)
	klog.InitFlags(flags)
	check(t, flags.Parse([]string{"-logtostderr=false", "-alsologtostderr=false",
		"-stderrthreshold=FATAL", "-log_file=" + file}))
	t.Cleanup(func() {
		klog.Flush()
		if b, _ := os.ReadFile(file); t.Failed() {
			t.Logf("The log of the API servers ends with:\n%s", b[max(0, len(b)-20_000):])
		}
	})
}

func startAPIServer(t *testing.T, flags ...string) *rest.Config {
	t.Helper()
	stop, config, _, err := fixtures.StartDefaultServer(t, append(flags,
		"--etcd-prefix=/registry")...)
	check(t, err)
	t.Cleanup(stop)
	config = rest.CopyConfig(config)
	config.QPS = -1 // no limit
	return config
}

// inform starts an informer, as controllers have.
func inform(t *testing.T, name string, c *rest.Config, r schema.GroupVersionResource) *watcher {
	t.Helper()
	w := &watcher{name: name}
	informer := dynamicinformer.NewDynamicSharedInformerFactory(dynamic.NewForConfigOrDie(c), 0).
		ForResource(r).Informer()
	handler := func(kind watch.EventType) func(any) {
		return func(o any) {
			if u, ok := o.(*unstructured.Unstructured); ok {
				w.add(kind, u)
			} else {
				w.fail(fmt.Errorf("the informer has missed a deletion: %v", o))
			}
		}
	}
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    handler(watch.Added),
		UpdateFunc: func(_, o any) { handler(watch.Modified)(o) },
		DeleteFunc: handler(watch.Deleted),
	})
	check(t, err)
	go informer.RunWithContext(t.Context())
	if !cache.WaitForCacheSync(t.Context().Done(), informer.HasSynced) {
		t.Fatal("the informer does not start")
	}
	return w
}
