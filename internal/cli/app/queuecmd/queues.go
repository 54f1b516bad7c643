package queuecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

// listQueues is "queue list" without a name.
func listQueues(ctx context.Context, a *frame.Session, c *client.Client) error {
	queues, err := findQueues(ctx, a, c)
	switch {
	case err != nil:
		return err
	case a.WantsJSON():
		for _, q := range queues {
			if err := a.Print(frame.View{JSON: q}); err != nil {
				return err
			}
		}
		return nil
	case len(queues) == 0:
		a.Note("There is no queue that you may read.")
		return nil
	}

	var text strings.Builder // takes each write
	columns, ages := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0), newTable(time.Now())
	_, _ = fmt.Fprintln(columns, "QUEUE\tWAITING\tTAKEN\tFAILED\tOLDEST\tSTATE")
	for _, q := range queues {
		state := "open"
		if q.Paused {
			state = "paused"
		}
		_, _ = fmt.Fprintf(columns, "%s\t%d\t%d\t%d\t%s\t%s\n", words.Shown(q.Name),
			q.Waiting+q.Backoff, q.Taken, q.Failed, ages.age(q.Oldest), state)
	}
	_ = columns.Flush()
	_, err = fmt.Fprint(a.Stdout, text.String())
	return err
}

// findQueues takes the report of a member. It reads the keys itself from an etcd, and if the member
// has no whole report.
func findQueues(
	ctx context.Context, a *frame.Session, c *client.Client,
) ([]overview.Queue, error) {
	page, err := frame.Pace(ctx, a, func(ctx context.Context) (*inspectpb.OverviewPage, error) {
		page, err := inspectpb.NewCoordinationClient(c.ActiveConnection()).Overview(ctx,
			&inspectpb.OverviewRequest{Only: "queues"})
		return page, client.ContextError(ctx, err)
	})
	switch {
	case status.Code(err) == codes.Unimplemented, page.GetUnknown() != "", page.GetMore():
		return scanQueues(ctx, c)
	case err != nil:
		return nil, err
	}
	for _, name := range page.PartialQueues {
		a.Note("The queue %s has more tasks than the member has counted.", words.Shown(name))
	}
	var report overview.Report
	if err := json.Unmarshal([]byte(page.Report), &report); err != nil {
		return nil, fmt.Errorf("read the report of the member: %w", err)
	}
	return report.Queues, nil
}

func scanQueues(ctx context.Context, c *client.Client) ([]overview.Queue, error) {
	view, names := overview.New(), map[string]bool{}
	for kv, err := range c.Prefix(ctx, "", client.WithKeysOnly()) {
		if err != nil {
			return nil, fmt.Errorf("read all keys to find the queues: %w", err)
		}
		switch k, ok := keylayout.QueueKeyOf(string(kv.Key), kv.Lease); {
		case ok && k.Part.Declares():
			names[k.Queue] = true
		case ok:
			view.Put(overview.KeyOf(kv))
		}
	}
	for name := range names { // the records need their values and their leases
		for kv, err := range c.Prefix(ctx, name+keylayout.ClaimInfix) {
			if err != nil {
				return nil, err
			}
			view.Put(overview.KeyOf(kv))
		}
	}
	return view.At(time.Now()).Queues, nil
}
