package measure

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// kubeadmFlags are the flags of kubeadm's etcd that change its work.
var kubeadmFlags = []string{"--watch-progress-notify-interval=5s", "--snapshot-count=10000"}

// The resources with a load of their own. The others follow them, and have few objects.
const (
	kubeLeases = iota
	kubeNodes
	kubePods
	kubeEvents
	kubeMasterLeases
	kubeOthers
)

var kubeNames = [kubeOthers]string{"leases", "minions", "pods", "events", "masterleases"}

const (
	apiServers     = 3
	podsPerNode    = 10
	objectsOfOther = 5 // in each of the other resources

	nodeSize  = 12_000
	podSize   = 5000
	eventSize = 700

	// A node does these things once in so many seconds.
	nodeRenewsEvery  = 10
	nodeReadsEvery   = 10
	nodeReportsEvery = 300
	podEndsEvery     = 200

	podListEvery = 10 * time.Second
)

// controlPlane plays three API servers. Each one has its own member, and a connection and a watch
// for each resource.
type controlPlane struct {
	loop      *openLoop
	nodes     int
	resources int
	clients   [apiServers][]*clientv3.Client // by resource
	revisions sync.Map                       // by key, as in the watch cache
	values    atomic.Int64                   // seeds the next value
	newest    atomic.Int64                   // the revision of a recent write
}

// kubeObject is an object of a resource.
type kubeObject struct {
	resource int
	number   int
}

func kubePrefix(resource int) string {
	if resource < kubeOthers {
		return "/registry/" + kubeNames[resource] + "/"
	}
	return fmt.Sprintf("/registry/group%d.example.com/things/", resource)
}

func (o kubeObject) key() string {
	return fmt.Sprintf("%snamespace-%02d/object-%08d", kubePrefix(o.resource), o.number%50, o.number)
}

// kubernetesLoad also starts the extra work.
func kubernetesLoad(nodes int, extra ...func(*controlPlane)) pacedLoad {
	return func(ctx context.Context, l *openLoop) error {
		k := &controlPlane{loop: l, nodes: nodes, resources: l.subject.plan.Resources}
		for _, step := range []func(context.Context) error{k.connect, k.fill, k.watch, k.runNodes} {
			if err := step(ctx); err != nil {
				return err
			}
		}
		k.runControllers(ctx)
		k.runLists()
		for _, start := range extra {
			start(k)
		}
		return nil
	}
}

func (k *controlPlane) client(server, resource int) *clientv3.Client {
	return k.clients[server%apiServers][resource]
}

func (k *controlPlane) connect(context.Context) error {
	return each(apiServers, func(server int) error {
		for range k.resources {
			c, err := k.loop.connect(server)
			if err != nil {
				return err
			}
			k.clients[server] = append(k.clients[server], c)
		}
		return nil
	})
}

func (k *controlPlane) fill(ctx context.Context) error {
	const writers = 128
	for _, part := range []struct {
		resource int
		objects  int
		size     int
	}{
		{kubeLeases, k.nodes, leaseSize},
		{kubeNodes, k.nodes, nodeSize},
		{kubePods, k.nodes * podsPerNode, podSize},
	} {
		if err := inWorkers(part.objects, writers, func(i int) error {
			return k.update(ctx, i, kubeObject{part.resource, i}, part.size)
		}); err != nil {
			return err
		}
	}
	return inWorkers(objectsOfOther*(k.resources-kubeOthers), writers, func(i int) error {
		return k.updateOther(ctx, i)
	})
}

func (k *controlPlane) watch(ctx context.Context) error {
	return inWorkers(apiServers*k.resources, loaders, func(i int) error {
		resource := i / apiServers
		if resource == kubeEvents || resource == kubeMasterLeases { // they have no watch cache
			return nil
		}
		return k.loop.watch(clientv3.WithRequireLeader(ctx), k.client(i, resource),
			kubePrefix(resource), clientv3.WithPrevKV(), clientv3.WithProgressNotify())
	})
}

// write makes a change under the condition that the object has the revision in the cache.
func (k *controlPlane) write(ctx context.Context, server int, o kubeObject, op clientv3.Op) error {
	key := o.key()
	cached, _ := k.revisions.LoadOrStore(key, int64(0))
	return k.loop.call(ctx, func(ctx context.Context) error {
		defer k.loop.timeInto(&k.loop.writes)()
		r, err := k.client(server, o.resource).Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(key), "=", cached)).
			Then(op).Else(clientv3.OpGet(key)).Commit()
		if err != nil {
			return err
		}
		k.newest.Store(r.Header.Revision)
		if r.Succeeded {
			k.revisions.Store(key, r.Header.Revision)
		} else if found := r.Responses[0].GetResponseRange().Kvs; len(found) > 0 {
			k.revisions.Store(key, found[0].ModRevision)
		} else { // the lease of the object has ended
			k.revisions.Delete(key)
		}
		return nil
	})
}

func (k *controlPlane) update(ctx context.Context, server int, o kubeObject, size int,
	options ...clientv3.OpOption) error {
	value := halfRandom(size, int(k.values.Add(1)))
	return k.write(ctx, server, o, clientv3.OpPut(o.key(), value, options...))
}

// updateOther writes an object of 2 to 20 KB in one of the other resources.
func (k *controlPlane) updateOther(ctx context.Context, n int) error {
	resource := kubeOthers + n/objectsOfOther%(k.resources-kubeOthers)
	return k.update(ctx, n, kubeObject{resource, n % objectsOfOther}, 2000+n%10*2000)
}

func (k *controlPlane) get(ctx context.Context, server int, o kubeObject) error {
	return k.loop.get(ctx, k.client(server, o.resource), o.key())
}

// runNodes starts the calls whose number grows with the nodes.
func (k *controlPlane) runNodes(ctx context.Context) error {
	eventLease, err := k.loop.grant(ctx, k.client(0, kubeEvents), 3660)
	if err != nil {
		return err
	}
	nodes, pods := float64(k.nodes), k.nodes*podsPerNode
	k.loop.every(nodes/nodeRenewsEvery, func(n int) error {
		return k.update(ctx, n, kubeObject{kubeLeases, n % k.nodes}, leaseSize)
	})
	k.loop.every(nodes/nodeReportsEvery, func(n int) error {
		return k.update(ctx, n, kubeObject{kubeNodes, n % k.nodes}, nodeSize)
	})
	k.loop.every(nodes/podEndsEvery, func(n int) error { return k.replacePod(ctx, n, eventLease) })
	step := stride(pods / 2)
	k.loop.every(10+nodes/nodeReadsEvery, func(n int) error {
		return k.get(ctx, n, kubeObject{kubePods, pods - 1 - n*step%(pods/2)})
	})
	return nil
}

// replacePod deletes the oldest pod, and starts a new one. That pod grows in five steps, and each
// step after its creation has an event.
func (k *controlPlane) replacePod(ctx context.Context, n int, eventLease clientv3.LeaseID) error {
	const steps = 5
	old, pod := kubeObject{kubePods, n}, kubeObject{kubePods, k.nodes*podsPerNode + n}
	err := k.write(ctx, n, old, clientv3.OpDelete(old.key()))
	r := newRand(n)
	for step := 0; step < steps && err == nil; step++ {
		if err := k.loop.pause(time.Duration(100+r.IntN(400)) * time.Millisecond); err != nil {
			return err
		}
		err = k.update(ctx, n+step, pod, podSize-(steps-1-step)*500)
		if step > 0 && err == nil {
			err = k.update(ctx, n, kubeObject{kubeEvents, steps*n + step}, eventSize,
				clientv3.WithLease(eventLease))
		}
	}
	return err
}

// runControllers starts the calls that a control plane of any size makes.
func (k *controlPlane) runControllers(ctx context.Context) {
	l := k.loop
	l.every(1, func(n int) error { return k.updateOther(ctx, n) })

	// Three controllers renew the leases of their elections.
	l.every(1.5, func(n int) error {
		lease := kubeObject{kubeLeases, k.nodes + n%3}
		if err := k.get(ctx, n, lease); err != nil {
			return err
		}
		return k.update(ctx, n, lease, leaseSize)
	})

	// Each API server announces its address every 10 s, with a new lease.
	l.every(apiServers/10.0, func(n int) error {
		lease, err := l.grant(ctx, k.client(n, kubeMasterLeases), 15)
		if err != nil {
			return err
		}
		return k.update(ctx, n, kubeObject{kubeMasterLeases, n % apiServers}, 200,
			clientv3.WithLease(lease))
	})

	// Each API server counts the objects of each resource once a minute.
	l.every(float64(apiServers*k.resources)/60, func(n int) error {
		resource := n / apiServers % k.resources
		return l.get(ctx, k.client(n, resource), kubePrefix(resource), clientv3.WithPrefix(),
			clientv3.WithCountOnly())
	})

	// A consistent list from the cache asks for the newest revision, and for the watch's progress.
	l.every(3, func(n int) error {
		resource := kubeOthers + n/apiServers%(k.resources-kubeOthers)
		if err := k.get(ctx, n, kubeObject{resource, objectsOfOther}); err != nil {
			return err
		}
		err := k.client(n, resource).RequestProgress(clientv3.WithRequireLeader(ctx))
		return l.countFailure(err)
	})
}

// compactOnce compacts the filled store after a third of the measurement. That is up to 30 times as
// often as an API server compacts, so only one row does it.
func (k *controlPlane) compactOnce() {
	revision := k.newest.Load()
	k.loop.after(k.loop.subject.plan.Paced/3, func(ctx context.Context) error {
		_, err := k.client(0, kubeLeases).Compact(ctx, revision)
		return err
	})
}

// runLists gives each measurement lists of pods from the store.
func (k *controlPlane) runLists() {
	length := k.loop.subject.plan.Paced
	for at := min(length, podListEvery) / 2; at < length; at += podListEvery {
		k.loop.after(at, func(ctx context.Context) error {
			return k.listPods(ctx, int(at/podListEvery))
		})
	}
}

// listPods reads up to 2,000 pods in pages.
func (k *controlPlane) listPods(ctx context.Context, server int) error {
	const pages, pageSize = 4, 500
	from, revision := kubePrefix(kubePods), int64(0)
	end := clientv3.GetPrefixRangeEnd(from)
	for range pages {
		begin := time.Now()
		r, err := k.client(server, kubePods).Get(ctx, from, clientv3.WithRange(end),
			clientv3.WithLimit(pageSize), clientv3.WithRev(revision))
		k.loop.pages.add(time.Since(begin))
		if err != nil || !r.More {
			return err
		}
		if revision == 0 {
			revision = r.Header.Revision
		}
		from = string(r.Kvs[len(r.Kvs)-1].Key) + "\x00"
	}
	return nil
}
