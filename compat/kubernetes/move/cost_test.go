package move

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/cairn-kv/cairn/compat/process"
)

// TestCost lets an API server create and update 5000 objects of 2 KB. Then a new API server
// lists them, on a store that was killed. The test prints the figures, and has no target.
func TestCost(t *testing.T) {
	const objects, writers = 5000, 20
	etcd, cairn, err := process.Build()
	check(t, err)
	logToFile(t, t.TempDir())
	for _, program := range []process.Program{etcd, cairn} {
		store, err := process.New(program, t.TempDir())
		check(t, err)
		check(t, store.Start(t.Context()))
		t.Cleanup(func() { _ = store.Kill() })
		t.Setenv("KUBE_INTEGRATION_ETCD_URL", "http://"+store.Addr)
		measure := func(t *testing.T, work func()) {
			before, err := store.CPU()
			check(t, err)
			began := time.Now()
			work()
			after, err := store.CPU()
			check(t, err)
			// real time: a figure for the report.
			t.Logf("%.2f s, CPU time of the store %v", time.Since(began).Seconds(), after-before)
		}

		var resource schema.GroupVersionResource
		t.Run(string(program.Kind)+" writes", func(t *testing.T) {
			config := startAPIServer(t)
			var c *clients
			c, resource = defineKind(t, config)
			api := dynamic.NewForConfigOrDie(config).Resource(resource)
			measure(t, func() {
				for w := range writers {
					c.work.Go(func() {
						for n := w; n < objects && !c.lost(); n += writers {
							o := c.object(fmt.Sprint("object-", n))
							o.SetAnnotations(map[string]string{"text": strings.Repeat("x", 1500)})
							if o = c.change(api, o, 0); o != nil {
								o.SetLabels(map[string]string{"changed": "yes"})
								c.change(api, o, 1)
							}
						}
					})
				}
				c.work.Wait()
			})
			if _, _, failed := c.take(); len(failed) > 0 {
				t.Fatal(failed[0])
			}
		})

		check(t, store.Kill())
		began := time.Now()
		check(t, store.Start(t.Context()))
		// real time: a figure for the report.
		t.Logf("%s answers %.2f s after its restart", program.Kind, time.Since(began).Seconds())
		t.Run(string(program.Kind)+" first list", func(t *testing.T) {
			measure(t, func() {
				api := dynamic.NewForConfigOrDie(startAPIServer(t)).Resource(resource)
				list, err := api.List(t.Context(), metav1.ListOptions{})
				check(t, err)
				if len(list.Items) != objects {
					t.Fatalf("the list has %d of %d objects", len(list.Items), objects)
				}
			})
		})
	}
}
