package queuecmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

func pauseCommand(a *frame.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "pause NAME",
		Short: "Keeps all workers from taking tasks",
		Long: `Keeps all workers from taking tasks, until "cairn queue resume". They finish the tasks
that they have. Producers can still add tasks, and no task uses up an attempt.`,
		RunE: withOneQueue(a, frame.TextOnly, func(ctx context.Context, q queue.Queue) error {
			changed, err := change(ctx, a, q.Pause)
			switch {
			case err != nil:
				return err
			case changed:
				a.Say("The queue %s is paused.", words.Shown(q.Name))
			default:
				a.Say("The queue %s is paused already.", words.Shown(q.Name))
			}
			return nil
		}),
	}
}

func resumeCommand(a *frame.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "resume NAME",
		Short: "Lets the workers of a paused queue take tasks again",
		RunE: withOneQueue(a, frame.TextOnly, func(ctx context.Context, q queue.Queue) error {
			changed, err := change(ctx, a, q.Resume)
			switch {
			case err != nil:
				return err
			case changed:
				a.Say("The queue %s is resumed.", words.Shown(q.Name))
			default:
				a.Say("The queue %s was not paused.", words.Shown(q.Name))
			}
			return nil
		}),
	}
}

func change(
	ctx context.Context, a *frame.Session, call func(context.Context) (bool, error),
) (changed bool, err error) {
	changed, err = frame.Pace(ctx, a, call)
	if client.OutcomeUnknown(err) {
		err = fmt.Errorf("the queue may or may not be paused, so run the command again: %w", err)
	}
	return changed, err
}

// tellingOfPauses lets a worker say why it takes no task.
func tellingOfPauses(ctx context.Context, a *frame.Session, name string) context.Context {
	return queue.WithPauseReport(ctx, func(paused bool) {
		if paused {
			notePause(a, name)
		} else {
			a.Note("The queue %s is resumed.", words.Shown(name))
		}
	})
}

func notePause(a *frame.Session, name string) {
	a.Note("The queue %s is paused, and its workers wait. To let them go on, run: %s",
		words.Shown(name), a.Command("queue resume", []string{name}, ""))
}
