package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// The rates of the load, in calls a second. 1000 nodes renew their leases so often.
	writeRate = 100
	listRate  = 50
)

// resources have no objects, so that a list costs little, and progress counts the most.
var resources = []string{"configmaps", "secrets", "pods", "podtemplates", "serviceaccounts",
	"limitranges", "resourcequotas", "replicationcontrollers", "persistentvolumeclaims", "services"}

type times []time.Duration

func (t times) at(percent int) time.Duration {
	return slices.Sorted(slices.Values(t))[(len(t)-1)*percent/100]
}

// list has no resourceVersion, so the API server waits until its cache has the present revision.
func (p *plane) list(ctx context.Context, resource string) (time.Duration, error) {
	began := time.Now()
	_, err := p.api.Call(ctx, http.MethodGet, "/api/v1/namespaces/kube-public/"+resource, "")
	return time.Since(began), err
}

// series measures one client that writes one resource, and then lists another.
func (p *plane) series(ctx context.Context) (all times, err error) {
	for n, end := 0, time.Now().Add(3*time.Second); time.Now().Before(end); n++ {
		if err := p.api.RenewLease(ctx, n); err != nil {
			return nil, err
		}
		took, err := p.list(ctx, resources[0])
		if err != nil {
			return nil, err
		}
		all = append(all, took)
	}
	return all, nil
}

// load writes and lists at fixed rates, so that both API servers do the same work. cpu is the
// processor time of the API server in a second.
func (p *plane) load(ctx context.Context, listed []string, length time.Duration) (
	all times, cpu time.Duration, err error) {
	before, err := p.api.CPU()
	if err != nil {
		return nil, 0, err
	}
	var mu sync.Mutex
	var writes atomic.Int64
	calls, ctx := errgroup.WithContext(ctx)
	r, due := rand.New(rand.NewPCG(1, 1)), time.Now()
	for range int(length.Seconds() * (writeRate + listRate)) {
		due = due.Add(time.Duration(r.ExpFloat64() * float64(time.Second) / (writeRate + listRate)))
		if time.Sleep(time.Until(due)); ctx.Err() != nil {
			break
		}
		if r.IntN(writeRate+listRate) < writeRate {
			calls.Go(func() error { return p.api.RenewLease(ctx, int(writes.Add(1))) })
			continue
		}
		resource := listed[r.IntN(len(listed))]
		calls.Go(func() error {
			took, err := p.list(ctx, resource)
			mu.Lock()
			defer mu.Unlock()
			all = append(all, took)
			return err
		})
	}
	failed := calls.Wait()
	if failed == nil && len(all) == 0 {
		failed = errors.New("lists: the load was too short for a list")
	}
	after, err := p.api.CPU()
	return all, time.Duration(float64(after-before) / length.Seconds()), errors.Join(failed, err)
}
