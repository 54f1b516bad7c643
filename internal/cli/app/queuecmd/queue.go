// Package queuecmd is "cairn queue": the queue of package client/queue for programs in any
// language. It uses only the public API.
package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/wire/keylayout"
)

// largestTask bounds what add reads. A member refuses much less by default.
const largestTask = 64 << 20

// Command returns the command.
func Command(a *frame.Session) *cobra.Command {
	return frame.Group("queue", "Adds tasks to a queue, and runs a command for each",
		addCommand(a), workCommand(a), listCommand(a), retryCommand(a), pauseCommand(a),
		resumeCommand(a))
}

// withQueue connects to the cluster, and runs work on the queue with a name.
func withQueue(a *frame.Session, cmd *cobra.Command, formats frame.Formats, name string,
	work func(context.Context, queue.Queue) error) error {
	if name == "" {
		return frame.BadArgs("the name of the queue is empty")
	}
	err := a.WithCluster(cmd, formats, func(ctx context.Context, c *client.Client) error {
		return work(namingForeignKeys(ctx, a), queue.Queue{Client: c, Name: name})
	})
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return fmt.Errorf("%w: the queue has keys below %[2]s/, %[2]s.taken/ and %[2]s.failed/. "+
			"Root can allow them: %s", err, words.Shown(name), a.GrantCommand(name))
	}
	return err
}

// withOneQueue returns the body of a command whose only argument is the name of a queue.
func withOneQueue(
	a *frame.Session, formats frame.Formats, work func(context.Context, queue.Queue) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 {
			return frame.BadArgs("name one queue")
		}
		return withQueue(a, cmd, formats, args[0], work)
	}
}

// namingForeignKeys tells the user about the keys of a queue that are no tasks.
func namingForeignKeys(ctx context.Context, a *frame.Session) context.Context {
	explain := sync.OnceFunc(func() {
		a.Note("A task is a key NAME/TIME without a lease, as \"%s queue add\" writes it.",
			a.ProgramName())
	})
	return queue.WithForeignKeys(ctx, func(key string, last bool) {
		a.Note("Left alone: %s is no task.", words.Shown(key))
		explain()
		if last {
			a.Note("Further keys that are no tasks are left alone, too, and are not named.")
		}
	})
}

func addCommand(a *frame.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "add NAME [TASK]",
		Short: "Adds a task",
		Long:  "Adds a task to a queue. Without TASK, all of the standard input is one task.",
		Example: `  cairn queue add queues/mails 'mail to anna'
  cairn queue add queues/mails <mail.json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 && len(args) != 2 {
				return frame.BadArgs("name the queue and one task, as in: "+
					"%s queue add mails 'mail to anna'", a.ProgramName())
			}
			task, err := taskOf(args[1:], a.Stdin)
			if err != nil {
				return err
			}
			return withQueue(a, cmd, frame.TextOnly, args[0],
				func(ctx context.Context, q queue.Queue) error { return add(ctx, a, q, task) })
		},
	}
}

func taskOf(args []string, input io.Reader) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}
	task, err := io.ReadAll(io.LimitReader(input, largestTask+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("read the task: %w", err)
	case len(task) == 0: // the program before the pipe may have failed
		return "", frame.BadArgs("the standard input is empty: give the task there, " +
			"or behind the name of the queue")
	case len(task) > largestTask:
		return "", frame.BadArgs("the task has more than %s: store the data elsewhere, "+
			"and add its address", words.Size(largestTask))
	}
	return string(task), nil
}

func add(ctx context.Context, a *frame.Session, q queue.Queue, task string) error {
	_, err := frame.Pace(ctx, a, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, q.Add(ctx, task)
	})
	if client.OutcomeUnknown(err) {
		return fmt.Errorf("the task may or may not have been added: %w", err)
	} else if err != nil {
		return err
	}
	a.Say("OK")
	return nil
}

func retryCommand(a *frame.Session) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:   "retry NAME [ID...]",
		Short: "Puts back tasks that are set aside",
		Long: `Puts back tasks that have failed too often. Each keeps its ID and its place in the
queue, and its attempts begin again.`,
		Example: `  cairn queue retry queues/mails --all`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || all == (len(args) > 1) {
				return frame.BadArgs("name the queue, and either the IDs of tasks or --all")
			}
			name, ids := args[0], args[1:]
			return withQueue(a, cmd, frame.TextOnly, name,
				func(ctx context.Context, q queue.Queue) error { return retry(ctx, a, q, ids) })
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "put back each task that is set aside")
	return cmd
}

// retry puts back the tasks with some IDs, or else all.
func retry(ctx context.Context, a *frame.Session, q queue.Queue, ids []string) error {
	all := len(ids) == 0
	if all {
		var err error
		if ids, err = idsAside(ctx, a, q); err != nil {
			return err
		}
	}
	var moved int64
	defer func() { a.Say("Put back %s.", words.Counted(moved, "task")) }()
	for _, id := range ids {
		_, err := frame.Pace(ctx, a, func(ctx context.Context) (struct{}, error) {
			return struct{}{}, q.Retry(ctx, id)
		})
		switch {
		case err == nil:
			moved++
		case !errors.Is(err, queue.ErrNotAside):
			return fmt.Errorf("task %s: %w", words.Shown(id), err)
		case !all: // otherwise somebody else was faster
			return fmt.Errorf("task %s: %w. To see the IDs, run: %s",
				words.Shown(id), err, a.Command("queue list", []string{q.Name}, ""))
		}
	}
	return nil
}

// idsAside returns the tasks for --all. Workers of cairn 0.10.0 have also set aside keys with other
// IDs. Such a key may be a setting, so it becomes a task only if the user names it.
func idsAside(ctx context.Context, a *frame.Session, q queue.Queue) (ids []string, _ error) {
	for kv, err := range q.Client.Prefix(ctx, q.AsidePrefix(), client.WithKeysOnly()) {
		if err != nil {
			return nil, err
		}
		id := string(kv.Key[len(q.AsidePrefix()):])
		switch {
		case keylayout.IsTaskID(id):
			ids = append(ids, id)
		case kv.Lease == 0 && keylayout.RoleOf(string(kv.Key), "", 0) == keylayout.RoleSetting:
			a.Note("Left alone: %s may be no task. If it is one, run: %s",
				words.Shown(string(kv.Key)), a.Command("queue retry", []string{q.Name, id}, ""))
		}
	}
	return ids, nil
}
