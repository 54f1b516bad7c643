package queuecmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// largestTask bounds what add reads. A member refuses much less by default.
const largestTask = 64 << 20

func addCommand(a *frame.Session) *cobra.Command {
	var lines bool
	cmd := &cobra.Command{
		Use:   "add NAME [TASK]",
		Short: "Adds a task",
		Long: `Adds a task to a queue. TASK gets a line feed at its end, as with echo. Without TASK,
all of the standard input is one task, byte for byte.

With --lines, each line of the standard input is a task, unless it is blank. The task ends
with a line feed, and has up to 1 MB. If the command stops halfway, it says which lines
it has added.`,
		Example: `  cairn queue add queues/mails 'mail to anna'
  cairn queue add queues/mails <mail.json
  cairn queue add queues/mails --lines <addresses.txt`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 && len(args) != 2 {
				return frame.BadArgs("name the queue and one task, as in: "+
					"%s queue add mails 'mail to anna'", a.ProgramName())
			}
			if lines && len(args) > 1 {
				return frame.BadArgs("with --lines, the tasks come from the standard input: " +
					"name only the queue")
			}
			if lines {
				return withQueue(a, cmd, frame.TextOnly, args[0],
					func(ctx context.Context, q queue.Queue) error { return addLines(ctx, a, q) })
			}
			task, err := taskOf(args[1:], a.Stdin)
			if err != nil {
				return err
			}
			return withQueue(a, cmd, frame.TextOnly, args[0],
				func(ctx context.Context, q queue.Queue) error { return add(ctx, a, q, task) })
		},
	}
	cmd.Flags().BoolVar(&lines, "lines", false, "add a task for each line of the standard input")
	return cmd
}

func taskOf(args []string, input io.Reader) (string, error) {
	if len(args) > 0 {
		// Without a line feed, the shell's read fails, and a script would skip the task.
		return strings.TrimSuffix(args[0], "\n") + "\n", nil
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
