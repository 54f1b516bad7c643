package measure

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/process/launcher"
)

// drainPoll is rare enough to take no processor from the workers.
const drainPoll = 20 * time.Millisecond

// marksOfQueue is the number of keys that an empty queue keeps.
const marksOfQueue = 1

// workerScene measures the commands that start a short program. etcd has no workers, so xargs runs
// in its column.
func workerScene(p *Plan) *scene {
	s := &scene{}
	add := func(tasks, workers int, t targets) {
		s.rows = append(s.rows, row{measure: runTasks(tasks, workers), targets: t,
			work: fmt.Sprintf("workers: %d of queue work beside xargs -P %[1]d, %d tasks", workers,
				tasks)})
	}
	for _, tasks := range []int{p.Tasks / 10, p.Tasks, 4 * p.Tasks} {
		add(tasks, 1, targets{{Metric: report.Throughput, Bound: report.TimesAtLeast, Value: 0.3}})
	}
	add(p.Tasks, fewWorkers, nil)

	large := func(s *subject) (string, error) { return s.Program.Path, nil }
	small := func(*subject) (string, error) { return smallProgram() }
	s.rows = append(s.rows,
		row{work: "workers: cairn lock --once-per beside etcdctl lock",
			measure: lockOnce(large).measure},
		row{work: "workers: cairn-client lock --once-per beside etcdctl lock",
			measure: lockOnce(small).measure})
	return s
}

// lockOnce names a new job each time, so that none is skipped.
func lockOnce(own func(*subject) (string, error)) corner {
	return func(ctx context.Context, s *subject) (time.Duration, error) {
		args := []string{"lock", fmt.Sprint("job-", time.Now().UnixNano())}
		if s.Program.Kind != process.Etcd {
			args = append(args, "--once-per", "24h")
		}
		return commandOf(own, len("ran"), append(args, "--", "echo", "ran"))(ctx, s)
	}
}

// runTasks runs "true" for each task. The time includes the start of the workers.
func runTasks(tasks, workers int) measurement {
	return func(ctx context.Context, s *subject) (report.Sample, error) {
		run := runQueueWorkers
		if s.Program.Kind == process.Etcd {
			run = runXargs
		}
		took, err := run(ctx, s, tasks, workers)
		return report.Sample{report.Throughput: float64(tasks) / took.Seconds()}, err
	}
}

func runXargs(ctx context.Context, _ *subject, tasks, workers int) (time.Duration, error) {
	xargs := exec.CommandContext(ctx, "xargs", "-n", "1", "-P", strconv.Itoa(workers), "true")
	xargs.Stdin = strings.NewReader(strings.Repeat("task\n", tasks))
	begin := time.Now()
	err := xargs.Run()
	return time.Since(begin), err
}

func runQueueWorkers(ctx context.Context, s *subject, tasks, workers int) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute+time.Duration(tasks)*time.Second/10)
	defer cancel()
	c, err := client.Connect(ctx, s.Addr)
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }()
	q := queue.Queue{Client: c, Name: "mails"}
	if err := fillQueue(ctx, q, tasks); err != nil {
		return 0, err
	}

	begin := time.Now()
	for range workers {
		var worker launcher.Server
		err := worker.Run(&exec.Cmd{Path: s.Program.Path, Env: os.Environ(), Args: []string{
			s.Program.Path, "queue", "work", q.Name, "--endpoints", s.Addr, "--", "true"}})
		if err != nil {
			return 0, err
		}
		defer worker.Kill()
	}
	for {
		// This also counts a task that is set aside, so only successes end the loop.
		left, err := c.Get(ctx, q.Name, client.WithPrefix(), client.WithCountOnly())
		if err != nil || left.Count <= marksOfQueue {
			return time.Since(begin), err
		}
		time.Sleep(drainPoll)
	}
}
