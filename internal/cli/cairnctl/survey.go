package cairnctl

import (
	"context"
	"slices"
	"sync"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/survey"
)

// survey asks the endpoints, and those that next finds: see survey.Survey. It returns the spares of
// admin.env apart, because a command must not fail for one that is stopped.
func (a *app) survey(
	ctx context.Context, cfg *client.Config, next func([]survey.Visit) []string,
) (members, spares []survey.Visit) {
	var asking sync.WaitGroup
	asking.Go(func() {
		listed, limit := a.ListedSpares(cfg)
		spares = survey.Survey(listed, nil,
			func(endpoint string) survey.Visit { return visit(ctx, cfg, endpoint, limit) })
	})
	members = survey.Survey(a.WithFormerSpares(ctx, cfg), next, a.visitor(ctx, cfg))
	asking.Wait()
	return doctor.WithoutSpares(members), spares
}

func (a *app) visitor(ctx context.Context, cfg *client.Config) func(string) survey.Visit {
	return func(endpoint string) survey.Visit { return visit(ctx, cfg, endpoint, a.Timeout()) }
}

func (a *app) visitAll(ctx context.Context, cfg *client.Config, endpoints []string) []survey.Visit {
	return survey.Survey(endpoints, nil, a.visitor(ctx, cfg))
}

// everyMember is a whole survey that has each member once.
func (a *app) everyMember(
	ctx context.Context, cfg *client.Config,
) (members, spares []survey.Visit) {
	members, spares = a.survey(ctx, cfg, survey.NextClientURLs)
	seen := map[[2]string]bool{}
	return slices.DeleteFunc(members, func(v survey.Visit) bool {
		if v.Report == nil {
			return false
		}
		id := [2]string{v.Report.Cluster, v.Report.Member}
		again := seen[id]
		seen[id] = true
		return again
	}), spares
}
