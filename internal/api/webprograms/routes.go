package webprograms

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/programs/declared"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/source"
)

// request is the body of all routes.
type request struct {
	Queue   []byte `json:"queue"`
	ID      string `json:"id"` // of the task to retry
	Service []byte `json:"service"`
}

// change is the answer of most routes. Changed is false if somebody else was faster.
type change struct {
	Changed bool `json:"changed"`
}

// contents is what a queue has, or what its removal has deleted.
type contents struct {
	Tasks  int64 `json:"tasks"`
	Failed int64 `json:"failed"`
	Taken  int64 `json:"taken"`
	Others int64 `json:"others"`
}

type route func(ctx context.Context, c *client.Client, q request) (answer any, _ error)

var queueRoutes = map[string]func(ctx context.Context, q queue.Queue, id string) (any, error){
	"pause": func(ctx context.Context, q queue.Queue, _ string) (any, error) {
		changed, err := q.Pause(ctx)
		return change{changed}, err
	},
	"resume": func(ctx context.Context, q queue.Queue, _ string) (any, error) {
		changed, err := q.Resume(ctx)
		return change{changed}, err
	},
	"retry": retryTask,
	"count": func(ctx context.Context, q queue.Queue, _ string) (any, error) {
		return contentsOf(declared.Preview(ctx, q.Client, q.Name))
	},
	"remove": func(ctx context.Context, q queue.Queue, _ string) (any, error) {
		return contentsOf(declared.Remove(ctx, q.Client, q.Name))
	},
}

// QueueRoutes lists the paths below access.QueuePath, in any order.
func QueueRoutes() []string { return slices.Collect(maps.Keys(queueRoutes)) }

// routeOf returns nil for an unknown path.
func routeOf(path string) route {
	if path == access.RolloutRetryPath {
		return retryRollout
	}
	run := queueRoutes[strings.TrimPrefix(path, access.QueuePath)]
	if run == nil {
		return nil
	}
	return func(ctx context.Context, c *client.Client, q request) (any, error) {
		if len(q.Queue) == 0 {
			return nil, status.Error(codes.InvalidArgument, "give queue, its name in base64")
		}
		return run(ctx, queue.Queue{Client: c, Name: string(q.Queue)}, q.ID)
	}
}

func retryTask(ctx context.Context, q queue.Queue, id string) (any, error) {
	if id == "" {
		return nil, status.Error(codes.InvalidArgument, "give id, the ID of the task")
	}
	err := q.Retry(ctx, id)
	if errors.Is(err, queue.ErrNotAside) {
		return change{false}, nil
	}
	return change{true}, err
}

func contentsOf(c declared.Contents, err error) (any, error) {
	if errors.Is(err, declared.ErrNoQueue) {
		return nil, status.Error(codes.NotFound, err.Error())
	}
	return contents(c), err
}

func retryRollout(ctx context.Context, c *client.Client, q request) (any, error) {
	if len(q.Service) == 0 {
		return nil, status.Error(codes.InvalidArgument, "give service, its name in base64")
	}
	ended, err := source.Retry(ctx, c, string(q.Service))
	if _, stays := errors.AsType[*roster.Halt](err); stays {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	return change{ended != nil}, err
}
