// Package queuecmd is "cairn queue": the queue of package client/queue for programs in any
// language. It uses only the public API.
package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// Command returns the command.
func Command(a *frame.Session) *cobra.Command {
	return frame.Group("queue", "Adds tasks to a queue, and runs a command for each",
		addCommand(a), workCommand(a), listCommand(a), retryCommand(a), pauseCommand(a),
		resumeCommand(a), removeCommand(a))
}

// withQueue connects to the cluster, and runs work on the queue with a name.
func withQueue(a *frame.Session, cmd *cobra.Command, formats frame.Formats, name string,
	work func(context.Context, queue.Queue) error) error {
	name = keylayout.QueueName(name)
	if name == "" {
		return frame.BadArgs("the name of the queue is empty")
	}
	err := a.WithCluster(cmd, formats, func(ctx context.Context, c *client.Client) error {
		return work(namingForeignKeys(ctx, a), queue.Queue{Client: c, Name: name})
	})
	switch {
	case errors.Is(err, rpctypes.ErrNoSpace):
		return fmt.Errorf("%w: a full database takes no task and no claim. To keep the tasks, "+
			"restart the members with a larger --quota-backend-bytes, and run: %s. To drop them, "+
			"begin with: %s. For the cause and the further steps, run: %s", err,
			a.Command("alarm disarm", nil, ""), a.Command("queue remove", []string{name}, ""),
			a.Command("doctor", nil, ""))
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return fmt.Errorf("%w: the queue has keys below %[2]s/, %[2]s.taken/ and %[2]s.failed/. "+
			"Root can allow them: %s", err, words.Shown(name),
			a.GrantCommand(name+"/", name+keylayout.ClaimInfix, name+keylayout.AsideInfix))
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

// isTooLarge reports whether a member has refused a transaction that may pass in two halves.
func isTooLarge(err error) bool {
	return errors.Is(err, rpctypes.ErrTooManyOps) || errors.Is(err, rpctypes.ErrRequestTooLarge) ||
		(status.Code(err) == codes.ResourceExhausted && !client.RateLimited(err))
}
