package queuecmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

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

// retriesInBatch fits into a transaction with the default limits: each task takes three of its
// 128 operations.
const retriesInBatch = 40

// retry puts back the tasks with some IDs, or else all.
func retry(ctx context.Context, a *frame.Session, q queue.Queue, ids []string) (err error) {
	all := len(ids) == 0
	if all {
		if ids, err = idsAside(ctx, a, q); err != nil {
			return err
		}
	}
	return putBack(ctx, a, q, ids, all)
}

// putBack keeps the order, because a worker may take each task at once. Its batches begin small,
// because the size of the tasks is unknown.
func putBack(ctx context.Context, a *frame.Session, q queue.Queue, ids []string, all bool) error {
	var moved int64
	defer func() { a.Say("Put back %s.", words.Counted(moved, "task")) }()
	for size := 1; len(ids) > 0; {
		batch := ids[:min(size, len(ids))]
		_, err := frame.Pace(ctx, a, func(ctx context.Context) (struct{}, error) {
			return struct{}{}, q.RetryTogether(ctx, batch)
		})
		notAside, first := errors.Is(err, queue.ErrNotAside), words.Shown(batch[0])
		switch {
		case err == nil:
			moved += int64(len(batch))
			ids, size = ids[len(batch):], min(2*size, retriesInBatch)
		case len(batch) > 1 && (notAside || errors.Is(err, queue.ErrIDInUse) || isTooLarge(err)):
			size = len(batch) / 2 // the first tasks may pass
		case len(batch) > 1:
			return fmt.Errorf("the tasks from %s on: %w", first, err)
		case !notAside:
			return fmt.Errorf("task %s: %w", first, err)
		case all:
			ids = ids[1:] // somebody else was faster
		default:
			return fmt.Errorf("task %s: %w. To see the IDs, run: %s", first, err,
				a.Command("queue list", []string{q.Name}, ""))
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
