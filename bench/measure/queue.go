package measure

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
)

const (
	fewWorkers  = 10
	manyWorkers = 100
	// tasksInTxn is the number of tasks that one request of the producer adds.
	tasksInTxn = 100
)

func queueScene(p *Plan) *scene {
	s := &scene{standalone: true}
	for _, tasks := range []int{p.Tasks, 10 * p.Tasks} {
		work := func(ctx context.Context, a *site) (report.Sample, error) {
			few, err := drainQueue(ctx, a, tasks, fewWorkers)
			if err != nil {
				return nil, err
			}
			many, err := drainQueue(ctx, a, tasks, manyWorkers)
			return report.Sample{report.Throughput: many, report.OfFewWorkers: many / few}, err
		}
		s.rows = append(s.rows, row{
			work:    fmt.Sprintf("queue: %d workers do %d tasks", manyWorkers, tasks),
			measure: archiveWork(work).measure,
			targets: targets{{Metric: report.OfFewWorkers, Bound: report.AtLeast, Value: 1}},
		})
	}
	return s
}

// drainQueue returns the tasks that workers do in a second, on a new member. A task takes no time,
// and each worker has its own client.
func drainQueue(ctx context.Context, a *site, tasks, workers int) (rate float64, err error) {
	s, err := a.start(ctx, 1)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, s.Kill()) }()
	var queues []queue.Queue
	for range workers {
		c, err := client.Connect(ctx, s.Addr)
		if err != nil {
			return 0, err
		}
		defer func() { _ = c.Close() }()
		queues = append(queues, queue.Queue{Client: c, Name: "mails"})
	}
	if err := fillQueue(ctx, queues[0], tasks); err != nil {
		return 0, err
	}

	working, stop := context.WithCancel(ctx)
	defer stop()
	group, working := errgroup.WithContext(working)
	done, begin := make(chan string, 2*tasks), time.Now()
	for _, q := range queues {
		group.Go(func() error { return doTasks(working, q, done) })
	}
	seen := map[string]bool{}
	for len(seen) < tasks {
		select {
		case id := <-done:
			if seen[id] {
				return 0, fmt.Errorf("the task %s was done twice", id)
			}
			seen[id] = true
		case <-working.Done():
			return 0, group.Wait()
		}
	}
	rate = float64(tasks) / time.Since(begin).Seconds()
	stop()
	if err := group.Wait(); !errors.Is(err, context.Canceled) {
		return 0, err
	}
	return rate, nil
}

// fillQueue writes the keys that Queue.Add would write one by one.
func fillQueue(ctx context.Context, q queue.Queue, tasks int) error {
	first := time.Now().UnixNano()
	var puts []client.Op
	for i := range tasks {
		puts = append(puts, client.OpPut(fmt.Sprint(q.Name, "/", first+int64(i)), "mail to anna"))
		if len(puts) == tasksInTxn || i == tasks-1 {
			if _, err := q.Client.Txn(ctx).Then(puts...).Commit(); err != nil {
				return err
			}
			puts = nil
		}
	}
	return nil
}

func doTasks(ctx context.Context, q queue.Queue, done chan<- string) error {
	for task, err := range q.Tasks(ctx) {
		if err == nil {
			err = task.Done(ctx)
		}
		if err != nil {
			return err
		}
		done <- task.ID
	}
	return nil
}
