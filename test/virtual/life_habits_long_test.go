//go:build long

package virtual_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/lock"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
	"github.com/cairn-kv/cairn/internal/wire/retry"
	"github.com/cairn-kv/cairn/test/virtual"
)

// habit is what some clients of a life do again and again. n counts the runs.
type habit struct {
	name  string
	every time.Duration // in a quiet life
	run   func(ctx context.Context, l *life, n int) error
}

var habits = []habit{
	{"heartbeats", 10 * time.Second, putHeartbeat},
	{"a queue", time.Minute, useQueue},
	{"tasks with two attempts", 5 * time.Minute, attemptTaskTwice},
	{"a queue at its quota", 5 * time.Minute, emptyFullQueue},
	{"jobs with etcd's client", 20 * time.Second, runEtcdJob},
	{"jobs with cairn's client", 2 * time.Minute, runCairnJob},
	{"services of v2", time.Minute, registerInV2},
	{"services with curl", 2 * time.Minute, registerAtURL},
	{"heartbeats with curl", 30 * time.Second, putHeartbeatAtURL},
	{"keys that end in each way", 20 * time.Second, endKeysInTurn},
	{"marked changes", 5 * time.Minute, makeMarkedChange},
	{"queues that a member views", time.Minute, viewQueues},
	{"users", 5 * time.Minute, addAndDeleteUser},
	{"visits of the console", 5 * time.Minute, visitConsole},
	{"monitoring", 5 * time.Minute, monitor},
	{"backups", 10 * time.Minute, saveBackup},
}

// endpoint returns the n-th of the ways into the cluster. Most lead to the oldest member.
func (l *life) endpoint(n int) string {
	ways := []string{l.urls[0], l.ProxyURL(), l.urls[0], l.urls[1], l.urls[0]}
	return ways[n%len(ways)]
}

func (l *life) dialEtcd(ctx context.Context, endpoint string) (*clientv3.Client, error) {
	return l.DialEtcd(clientv3.Config{Endpoints: []string{endpoint}, Context: ctx})
}

func putHeartbeat(ctx context.Context, l *life, n int) error {
	_, err := l.cairn.Put(ctx, fmt.Sprint("heartbeats/", n%3), fmt.Sprint(n))
	return err
}

// useQueue makes a new key with a new prefix, and deletes the older ones.
func useQueue(ctx context.Context, l *life, n int) error {
	key := fmt.Sprintf("queue/%09d/task", n)
	_, err := l.etcd.Txn(ctx).Then(clientv3.OpDelete("queue/", clientv3.WithRange(key)),
		clientv3.OpPut(key, strings.Repeat("x", 500))).Commit()
	return err
}

// attemptTaskTwice adds a task whose first worker leaves it. The second worker ends it, and each
// task that a failed run has left.
func attemptTaskTwice(ctx context.Context, l *life, n int) error {
	q, value := queue.Queue{Client: l.cairn, Name: "tasks"}, fmt.Sprint(n)
	if err := q.Add(ctx, value); err != nil {
		return err
	}
	for _, err := range q.Tasks(ctx) {
		if err != nil {
			return err
		}
		break
	}
	for task, err := range q.Tasks(ctx) {
		if err == nil {
			err = task.Done(ctx)
		}
		if err != nil || task.Value == value {
			return err
		}
	}
	return nil
}

// emptyFullQueue adds tasks until a quota refuses one. Its worker then needs room for the claims.
func emptyFullQueue(ctx context.Context, l *life, n int) error {
	const maxKeys = 3
	q := queue.Queue{Client: l.cairn, Name: "full"}
	target := client.LimitTarget{Kind: client.LimitPrefix, Name: []byte(q.Name)}
	err := l.cairn.LimitSet(ctx, client.Limit{LimitTarget: target, MaxKeys: maxKeys})
	for i := 0; err == nil && i <= maxKeys; i++ {
		err = q.Add(ctx, fmt.Sprint(n))
	}
	if !retry.IsQuotaExceeded(err) {
		return errors.Join(errors.New("the quota has refused no task"), err)
	}
	for task, err := range q.Tasks(ctx) {
		if err == nil {
			err = task.Done(ctx)
		}
		if err != nil {
			return err
		}
		left, err := l.cairn.Get(ctx, q.Name+"/", client.WithPrefix(), client.WithCountOnly())
		if err != nil || left.Count == 0 {
			return err
		}
	}
	return ctx.Err()
}

// runEtcdJob connects, renews a lease, works under a lock and ends. Each second job leaves its
// lease, its lock and its watch behind.
func runEtcdJob(ctx context.Context, l *life, n int) error {
	k, err := l.dialEtcd(ctx, l.endpoint(n))
	if err != nil {
		return err
	}
	defer func() { _ = k.Close() }()
	session, err := concurrency.NewSession(k, concurrency.WithTTL(10), concurrency.WithContext(ctx))
	if err != nil {
		return err
	}
	defer session.Orphan()
	if _, err := k.KeepAliveOnce(ctx, session.Lease()); err != nil {
		return err
	}
	key := fmt.Sprint("jobs/", n)
	if err := concurrency.NewMutex(session, key+"/lock").Lock(ctx); err != nil {
		return err
	}
	put, err := k.Put(ctx, key, "running", clientv3.WithLease(session.Lease()))
	if err != nil {
		return err
	}
	event := <-k.Watch(ctx, key, clientv3.WithRev(put.Header.Revision))
	if err := errors.Join(event.Err(), ctx.Err()); err != nil || n%2 == 0 {
		return err
	}
	return session.Close()
}

func runCairnJob(ctx context.Context, l *life, n int) error {
	k, err := l.DialCairn(client.Config{Endpoints: []string{l.endpoint(n)}, Context: ctx})
	if err != nil {
		return err
	}
	defer func() { _ = k.Close() }()
	job := lock.Lock{Client: k, Name: fmt.Sprint("locks/", n)}
	return job.Do(ctx, func(ctx context.Context, h *lock.Held) error {
		_, err := h.Guarded().Put(ctx, "last-job", fmt.Sprint(n))
		return err
	})
}

// request makes one call over HTTP, from a new machine.
func (l *life) request(ctx context.Context, method, url string) error {
	q, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return err
	}
	if l.Passwords {
		q.SetBasicAuth(virtual.User, virtual.Password)
	}
	response, err := l.HTTP().Do(q)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, url, response.Status, body)
	}
	return errors.Join(err, response.Body.Close())
}

// registerInV2 writes a key that expires, and gives up a watch of a key that never comes.
func registerInV2(ctx context.Context, l *life, n int) error {
	url := l.urls[0]
	if l.V2Proxy && n%2 == 0 {
		url = l.V2ProxyURL()
	}
	url = fmt.Sprint(url, "/v2/keys/services/", n)
	if err := l.request(ctx, http.MethodPut, url+"?value=up&ttl=20"); err != nil {
		return err
	}
	return l.giveUp(ctx, url+"-never?wait=true")
}

// registerAtURL does the same with a key of v3.
func registerAtURL(ctx context.Context, l *life, n int) error {
	url := fmt.Sprint(l.urls[0], "/kv/services/", n)
	if err := l.request(ctx, http.MethodPut, url+"?ttl=20"); err != nil {
		return err
	}
	return l.giveUp(ctx, url+"-never?wait")
}

// putHeartbeatAtURL writes a key whose leases would outlast the life. It ends the key in both ways.
func putHeartbeatAtURL(ctx context.Context, l *life, n int) error {
	url := l.urls[n%2] + "/kv/alive"
	switch n % 6 {
	case 1: // a deletion leaves its lease for an undo, until the lease expires
		return l.request(ctx, http.MethodPut, url+"?ttl=1m")
	case 2:
		return l.request(ctx, http.MethodDelete, url)
	case 5:
		return l.request(ctx, http.MethodPut, url)
	}
	return l.request(ctx, http.MethodPut, url+"?ttl=720h")
}

// giveUp leaves a request that waits for a change.
func (l *life) giveUp(ctx context.Context, url string) error {
	waiting, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	err := l.request(waiting, http.MethodGet, url)
	if !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the watch has ended early: %w", err)
	}
	return nil
}

// addAndDeleteUser lets a new user with a new role work, and mistype the password.
func addAndDeleteUser(ctx context.Context, l *life, n int) (err error) {
	name, k := fmt.Sprint("user-", n), l.cairn
	note := func(_ any, failure error) { err = errors.Join(err, failure) }
	note(k.RoleAdd(ctx, name))
	note(k.RoleGrantPermission(ctx, name, name, "", client.PermissionType(client.PermReadWrite)))
	note(k.UserAdd(ctx, name, virtual.Password))
	note(k.UserGrantRole(ctx, name, name))
	if l.Passwords {
		note(nil, l.logIn(ctx, name))
	}
	note(k.UserDelete(ctx, name))
	note(k.RoleDelete(ctx, name))
	return err
}

func (l *life) logIn(ctx context.Context, user string) error {
	k, err := l.DialEtcd(clientv3.Config{Endpoints: l.urls[:1], Context: ctx, Username: user,
		Password: virtual.Password})
	if err != nil {
		return err
	}
	defer func() { _ = k.Close() }()
	if _, err := k.Get(ctx, "heartbeats/0"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		return fmt.Errorf("a read without permission: %w", err)
	}
	if _, err := k.Authenticate(ctx, user, "wrong"); !errors.Is(err, rpctypes.ErrAuthFailed) {
		return fmt.Errorf("a wrong password: %w", err)
	}
	_, err = k.Get(ctx, user)
	return err
}

// endKeysInTurn fills the list of endings, which joins equal ones.
func endKeysInTurn(ctx context.Context, l *life, n int) error {
	ways := []inspectpb.Version_Ending{inspectpb.Version_REVOKED, inspectpb.Version_DELETED,
		inspectpb.Version_EXPIRED}
	if !endKey(ctx, l.cairn, fmt.Sprint("ending/", n), ways[n%len(ways)]) {
		return errors.New("a call has failed")
	}
	return nil
}

// viewQueues makes a queue with a new name, deletes the older ones, and asks for the view.
func viewQueues(ctx context.Context, l *life, n int) error {
	name := fmt.Sprintf("named/%09d", n)
	_, err := l.etcd.Txn(ctx).Then(clientv3.OpDelete("named/", clientv3.WithRange(name)),
		clientv3.OpPut(keylayout.MarkKey(name), ""),
		clientv3.OpPut(name+"/"+keylayout.TaskID(time.Now()), "task")).Commit()
	return errors.Join(err, setTaskAside(ctx, l.cairn, n), checkView(ctx, l.cairn))
}

// visitConsole signs in and out.
func visitConsole(ctx context.Context, l *life, n int) error {
	if !l.Passwords {
		return nil
	}
	_, err := signInAndOut(ctx, l.cairn, l.HTTP(), l.urls[n%2])
	return err
}

// monitor does what probes and the web console do.
func monitor(ctx context.Context, l *life, _ int) (err error) {
	note := func(_ any, failure error) { err = errors.Join(err, failure) }
	console := inspectpb.NewInspectClient(l.cairn.ActiveConnection())
	note(console.Cluster(ctx, &inspectpb.ClusterRequest{}))
	note(console.Tree(ctx, &inspectpb.TreeRequest{}))
	note(console.Leases(ctx, &inspectpb.LeasesRequest{}))
	note(nil, l.request(ctx, http.MethodGet, l.urls[0]+"/readyz"))
	return err
}

// makeMarkedChange leaves two marks. Their table is bounded by its count.
func makeMarkedChange(ctx context.Context, l *life, n int) error {
	ctx, key := changemark.Begin(ctx, changemark.Apply), fmt.Sprint("marked/", n)
	_, err := l.cairn.Txn(ctx).Then(client.OpPut(key, "")).Commit()
	if err == nil {
		_, err = l.cairn.Delete(ctx, key)
	}
	return err
}

func saveBackup(ctx context.Context, l *life, _ int) error {
	backup, err := l.cairn.SnapshotWithVersion(ctx)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, backup.Snapshot)
	return errors.Join(err, backup.Snapshot.Close())
}
