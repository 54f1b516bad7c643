//go:build e2e && linux

package sick

import (
	"flag"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/controlplane"
	"github.com/cairn-kv/cairn/test/faultlab"
)

var onEtcd = flag.Bool("sick.etcd", false, "run Kubernetes on etcd, for comparison")

const (
	configMaps = "/api/v1/namespaces/default/configmaps"
	deployment = `{"metadata": {"name": %q}, "spec": {"selector": {"matchLabels": {"a": %[1]q}},
"template": {"metadata": {"labels": {"a": %[1]q}},
"spec": {"containers": [{"name": "c", "image": "none"}]}}}}`
)

// controlPlane has an API server with all endpoints. No program of it may exit.
type controlPlane struct {
	*scene
	api *controlplane.Plane
}

func startControlPlane(s *scene) *controlPlane {
	k := &controlPlane{s, controlplane.Start(s.ctx, s.t, "127.0.0.1:6443", s.URLs())}
	k.api.StartManager(false)
	return k
}

// deploy waits until the controllers have made a Pod, and the scheduler has looked for a node.
func (k *controlPlane) deploy(name string) {
	k.api.AwaitText("/api/v1/namespaces/default/serviceaccounts/default", "default")
	_, err := k.api.Call(http.MethodPost, "/apis/apps/v1/namespaces/default/deployments",
		fmt.Sprintf(deployment, name))
	require.NoError(k.t, err)
	k.api.AwaitText("/api/v1/namespaces/default/pods?labelSelector=a="+name, "Unschedulable")
}

// A busy machine can make writes time out. So TestAnIsolatedFollowerCostsAtMostTwoWrites of
// test/virtual limits their number.
func TestKubernetesBesideAnIsolatedFollower(t *testing.T) {
	store := cairn
	if *onEtcd {
		store = etcd
	}
	k := startControlPlane(newScene(t, store))
	k.deploy("before")
	sick, err := k.Pick(k.ctx, false)
	require.NoError(t, err)
	require.NoError(t, faultlab.Isolated(k.Cluster, sick))
	var writes sync.WaitGroup
	var failed, slow atomic.Int32
	acknowledged := make([]bool, 240)
	for i := range acknowledged {
		writes.Go(func() {
			began := time.Now()
			_, err := k.api.Call(http.MethodPost, configMaps,
				fmt.Sprintf(`{"metadata": {"name": "m%d"}}`, i))
			acknowledged[i] = err == nil
			if err != nil {
				t.Logf("write %d: %v", i, err)
				failed.Add(1)
			}
			if time.Since(began) > time.Second { // real time: the count is only printed
				slow.Add(1)
			}
		})
		time.Sleep(time.Second / 4) // real time: the pace of the load
	}
	writes.Wait()
	t.Logf("of 240 writes, %d have failed, and %d took more than 1 s", failed.Load(), slow.Load())
	require.Contains(t, acknowledged, true, "no write has succeeded")
	k.deploy("meanwhile")
	for i, ok := range acknowledged {
		if ok {
			k.api.AwaitText(fmt.Sprintf("%s/m%d", configMaps, i), "ConfigMap")
		}
	}
}
