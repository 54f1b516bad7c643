package queuecmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/declared"
)

func removeCommand(a *frame.Session) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Deletes a queue with all its tasks",
		Long: `Deletes the tasks of a queue, those that are set aside, and all that its workers have
noted. Other keys in its folders stay. Without --yes, it only says what it would delete.

Stop the producers first: the next task brings the queue back.`,
		RunE: withOneQueue(a, frame.TextOnly, func(ctx context.Context, q queue.Queue) error {
			return remove(ctx, a, q, yes)
		}),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "delete the queue")
	return cmd
}

func remove(ctx context.Context, a *frame.Session, q queue.Queue, yes bool) error {
	name, again := words.Shown(q.Name), a.Command("queue remove", []string{q.Name}, " --yes")
	// A queue may be long, so only this first request has the time limit of a command.
	if _, err := frame.Pace(ctx, a, q.IsPaused); err != nil {
		return err
	}
	walk := declared.Preview
	if yes {
		walk = declared.Remove
	}
	found, err := walk(ctx, q.Client, q.Name)
	switch {
	case errors.Is(err, declared.ErrNoQueue):
		return fmt.Errorf("%s is no queue, so nothing was deleted. To see the queues, run: %s", name,
			a.Command("queue list", nil, ""))
	case err != nil && yes:
		return fmt.Errorf("%w. The queue %s may be removed in part. To go on, run: %s", err, name,
			again)
	case err != nil:
		return err
	}

	tasks := fmt.Sprintf("%s, and %d set aside", words.Counted(found.Tasks, "task"), found.Failed)
	if yes {
		a.Say("Removed the queue %s with %s.", name, tasks)
	} else {
		a.Say("The queue %s has %s.", name, tasks)
	}
	if found.Others > 0 {
		a.Say("Left alone: %s in its folders.", words.Counted(found.Others, "other key"))
	}
	if !yes && found.Taken > 0 {
		a.Say("Its workers are at work on %s.", words.Counted(found.Taken, "task"))
	}
	if !yes {
		a.Say("Nothing was deleted. To do it: %s", again)
	}
	return nil
}
