package virtual_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// undoApplication is programs for etcd's client that keep all their keys below app/.
type undoApplication struct {
	t       *testing.T
	ctx     context.Context
	stop    func()
	client  *clientv3.Client
	chance  *rand.Rand // only for the goroutine of the test
	running sync.WaitGroup

	writersStopped atomic.Bool
	// excused is the revision of a mistake that has itself deleted the keys of the programs.
	excused atomic.Int64

	mu      sync.Mutex
	holders map[string][]int64 // by lock: the revisions after which they have asked
	turns   map[string]int     // by lock
	written map[string]string  // the last value of each key of the writers
}

func startUndoApplication(t *testing.T, k *clientv3.Client, chance *rand.Rand) *undoApplication {
	ctx, cancel := context.WithCancel(t.Context())
	a := &undoApplication{t: t, ctx: ctx, client: k, chance: chance, holders: map[string][]int64{},
		turns: map[string]int{}, written: map[string]string{}}
	a.stop = func() {
		cancel()
		a.running.Wait()
	}
	a.contend("app/locks/job", a.lockByMutex)
	a.contend("app/leader", a.campaign)
	a.repeat(func(i int) { a.write("app/data/counter", i) })
	a.repeat(func(i int) { a.write(fmt.Sprint("app/data/order/", i), i) })
	session := a.newSession()
	a.repeat(func(i int) { a.register(session, i) })
	return a
}

func (a *undoApplication) newSession() *concurrency.Session {
	s, err := concurrency.NewSession(a.client, concurrency.WithContext(a.ctx))
	require.NoError(a.t, err)
	return s
}

func (a *undoApplication) repeat(step func(i int)) {
	pause := time.Duration(200+a.chance.IntN(600)) * time.Millisecond
	a.running.Go(func() {
		for i := 0; a.ctx.Err() == nil; i++ {
			step(i)
			time.Sleep(pause)
		}
	})
}

// do returns nil after the end of the application.
func (a *undoApplication) do(ops ...clientv3.Op) *clientv3.TxnResponse {
	resp, err := a.client.Txn(a.ctx).Then(ops...).Commit()
	if a.ctx.Err() != nil || !assert.NoError(a.t, err) {
		return nil
	}
	return resp
}

func (a *undoApplication) write(key string, i int) {
	if a.writersStopped.Load() {
		return
	}
	resp := a.do(clientv3.OpPut(key, fmt.Sprint(i), clientv3.WithPrevKV()))
	if resp == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if previous := resp.Responses[0].GetResponsePut().PrevKv; previous != nil {
		assert.Equal(a.t, a.written[key], string(previous.Value), "a write of %s is lost", key)
	}
	a.written[key] = fmt.Sprint(i)
}

func (a *undoApplication) useQueue(i int) {
	if !a.writersStopped.Load() {
		a.do(clientv3.OpPut(fmt.Sprint("app/data/job/", i), ""))
		time.Sleep(300 * time.Millisecond)
		a.do(clientv3.OpDelete(fmt.Sprint("app/data/job/", i)))
	}
}

// register replaces the only instance of a service.
func (a *undoApplication) register(s *concurrency.Session, i int) {
	const service = "app/services/web/"
	addr := fmt.Sprint("web:", i)
	put := a.do(clientv3.OpPut(service+addr, `{"Addr":"`+addr+`"}`, clientv3.WithLease(s.Lease())))
	time.Sleep(2 * time.Second)
	end := a.do(clientv3.OpDelete(service, clientv3.WithPrefix()))
	if end != nil && put.Header.Revision > a.excused.Load() {
		assert.EqualValues(a.t, 1, end.Responses[0].GetResponseDeleteRange().Deleted, "instances")
	}
}

// lockFunc returns the key of a lock that it has got, or "".
type lockFunc func(s *concurrency.Session, name string) (key string)

func (a *undoApplication) lockByMutex(s *concurrency.Session, name string) string {
	m := concurrency.NewMutex(s, name)
	if m.Lock(a.ctx) != nil {
		return ""
	}
	return m.Key()
}

func (a *undoApplication) campaign(s *concurrency.Session, name string) string {
	e := concurrency.NewElection(s, name)
	if e.Campaign(a.ctx, "me") != nil {
		return ""
	}
	return e.Key()
}

// lockByTxn is the lock of many libraries: one key with a lease.
func (a *undoApplication) lockByTxn(s *concurrency.Session, name string) string {
	resp, err := a.client.Txn(a.ctx).If(clientv3.Compare(clientv3.Version(name), "=", 0)).
		Then(clientv3.OpPut(name, "", clientv3.WithLease(s.Lease()))).Commit()
	if err != nil || !resp.Succeeded {
		return ""
	}
	return name
}

// contend starts programs that take turns. Each turn has a session that lives on, so a key that
// came back would block the lock for ever.
func (a *undoApplication) contend(name string, lock lockFunc) {
	a.mu.Lock()
	a.turns[name] = 0
	a.mu.Unlock()
	for range 3 {
		a.repeat(func(int) {
			s, err := concurrency.NewSession(a.client, concurrency.WithContext(a.ctx))
			now := a.do(clientv3.OpGet(name))
			if err != nil || now == nil {
				return
			}
			if key := lock(s, name); key != "" {
				a.hold(name, now.Header.Revision)
				a.do(clientv3.OpDelete(key))
			}
		})
	}
}

// hold is one turn of a program that has asked for a lock after a revision.
func (a *undoApplication) hold(name string, asked int64) {
	a.mu.Lock()
	for _, other := range a.holders[name] {
		if a.ctx.Err() == nil && min(other, asked) >= a.excused.Load() {
			a.t.Errorf("%s has two holders", name)
		}
	}
	a.holders[name] = append(a.holders[name], asked)
	a.turns[name]++
	a.mu.Unlock()
	time.Sleep(1500 * time.Millisecond)
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.Index(a.holders[name], asked)
	a.holders[name] = slices.Delete(a.holders[name], i, i+1)
}

// excuseUpTo makes a mistake. If that one takes the locks away, it is not the fault of an undo.
func (a *undoApplication) excuseUpTo(takesLocks bool, mistake func() (revision int64)) {
	if !takesLocks {
		mistake()
		return
	}
	a.excused.Store(math.MaxInt64)
	a.excused.Store(mistake())
}

func (a *undoApplication) checkAndStopWriters() {
	a.writersStopped.Store(true)
	time.Sleep(time.Second)
	have := valuesBelow(a.t, a.client, "app/data/")
	a.mu.Lock()
	defer a.mu.Unlock()
	require.Equal(a.t, a.written, have)
}

// checkCoordination checks that each lock still changes hands after its queue has passed once.
func (a *undoApplication) checkCoordination() {
	time.Sleep(6 * time.Second)
	a.mu.Lock()
	for name := range a.turns {
		a.turns[name] = 0
	}
	a.mu.Unlock()
	time.Sleep(4 * time.Second)
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, turns := range a.turns {
		require.NotZero(a.t, turns, "nobody gets %s", name)
	}
}
