package queue

import (
	"context"
	"errors"
	"sync"
	"time"
	"weak"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// Add adds a task. It needs permission only for NAME/. A user who may also write below NAME.taken/
// declares the queue in the same step. Each worker gets exactly these bytes, so end the value with
// a line feed if a shell script reads it as a line.
func (q Queue) Add(ctx context.Context, value string) error {
	if err := q.validate(); err != nil {
		return err
	}
	// The usual request only compares the mark, so it costs one write of a rate limit.
	mayDeclare, isUsual := !onlyAdding.has(q), true
	for ; ; isUsual = false {
		key := q.taskKey(keylayout.TaskID(time.Now()))
		guards := []client.Cmp{client.Compare(client.Version(key), "=", 0)}
		var writes []client.Op
		switch {
		case mayDeclare && isUsual:
			guards = append(guards, client.Compare(client.Version(q.markKey()), ">", 0))
		case mayDeclare:
			writes = append(writes, q.declaration())
		}
		resp, err := q.Client.Txn(ctx).If(guards...).
			Then(append(writes, client.OpPut(key, value))...).Commit()
		switch {
		case mayDeclare && errors.Is(err, rpctypes.ErrPermissionDenied):
			mayDeclare = false
		case err != nil:
			return err
		case resp.Succeeded:
			if !mayDeclare {
				onlyAdding.add(q)
			}
			return nil
		}
	}
}

func (q Queue) markKey() string { return keylayout.MarkKey(q.name()) }

// declaration writes the mark unless it exists.
func (q Queue) declaration() client.Op {
	return client.OpTxn([]client.Cmp{client.Compare(client.Version(q.markKey()), "=", 0)},
		[]client.Op{client.OpPut(q.markKey(), keylayout.MarkValue)}, nil)
}

// onlyAdding has the queues that a client may not declare. Without it, each task of such a producer
// would cost a refused request, and a line in the audit log.
var onlyAdding queueSet

// maxRemembered bounds a queueSet. Beyond it, the set begins again.
const maxRemembered = 1024

type queueSet struct {
	mu     sync.Mutex
	queues map[queueOfClient]bool
}

type queueOfClient struct {
	client weak.Pointer[client.Client]
	name   string
}

func (s *queueSet) has(q Queue) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.queues) > 0 && s.queues[queueOfClient{weak.Make(q.Client), q.Name}]
}

func (s *queueSet) add(q Queue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.queues == nil || len(s.queues) > maxRemembered {
		s.queues = map[queueOfClient]bool{}
	}
	s.queues[queueOfClient{weak.Make(q.Client), q.Name}] = true
}
