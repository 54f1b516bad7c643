package queuecmd

import (
	"context"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

func listCommand(a *frame.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "list [NAME]",
		Short: "Lists the tasks that are not done, or the queues",
		Long: `Lists the tasks that are not done, the oldest first, and then those that are set
aside. The table has the first 1,000 tasks of each state. With -w json, each task has
a line, which is an object with the whole task.

Without NAME, it lists the queues that the user may read.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return a.WithCluster(cmd, frame.TextOrJSON,
					func(ctx context.Context, c *client.Client) error {
						return listQueues(ctx, a,
							c)
					})
			}
			return withOneQueue(a, frame.TextOrJSON,
				func(ctx context.Context, q queue.Queue) error {
					return list(ctx, a, q)
				})(cmd, args)
		},
	}
}

func list(ctx context.Context, a *frame.Session, q queue.Queue) error {
	paused, err := frame.Pace(ctx, a, q.IsPaused)
	if err != nil {
		return err
	}
	t := newTable(time.Now())
	for e, err := range q.List(ctx) {
		switch {
		case err != nil:
		case a.WantsJSON():
			err = a.Print(frame.View{JSON: jsonOf(e, t.now, paused)})
		default:
			t.add(e)
		}
		if err != nil {
			return err
		}
	}
	if err := t.write(a.Stdout); err != nil {
		return err
	}

	switch {
	case a.WantsJSON():
	case len(t.counts) == 0:
		a.Note("The queue %s has no tasks.", words.Shown(q.Name))
	default:
		a.Note("%s", t.summary())
	}
	if paused {
		notePause(a, q.Name)
	}
	if t.counts[queue.Aside] > 0 {
		a.Note("To put back what has failed, run: %s",
			a.Command("queue retry", []string{q.Name}, " --all"))
	}
	return nil
}

// jsonEntry has the task as text, or in base64 if it is no UTF-8.
type jsonEntry struct {
	ID          string      `json:"id"`
	State       queue.State `json:"state"`
	Attempts    *int        `json:"attempts,omitempty"`
	Task        *string     `json:"task,omitempty"`
	Bytes       []byte      `json:"task_base64,omitempty"`
	Added       time.Time   `json:"added,omitzero"`
	Age         *int64      `json:"age_seconds,omitempty"`
	Worker      string      `json:"worker,omitempty"`
	Since       time.Time   `json:"since,omitzero"`
	LastFailure jsonFailure `json:"last_failure,omitzero"`
	QueuePaused bool        `json:"queue_paused,omitempty"`
}

type jsonFailure struct {
	Cause  string    `json:"cause"`
	Worker string    `json:"worker,omitempty"`
	Time   time.Time `json:"time,omitzero"`
}

func jsonOf(e queue.Entry, now time.Time, paused bool) jsonEntry {
	j := jsonEntry{ID: e.ID, State: e.State, Added: e.Added, Worker: e.Worker, Since: e.Since,
		LastFailure: jsonFailure(e.LastFailure), QueuePaused: paused}
	if e.State != queue.Aside {
		j.Attempts = &e.Attempts
	}
	if !e.Added.IsZero() {
		j.Age = new(int64(max(now.Sub(e.Added), 0).Seconds()))
	}
	if utf8.ValidString(e.Value) {
		j.Task = &e.Value
	} else {
		j.Bytes = []byte(e.Value)
	}
	return j
}
