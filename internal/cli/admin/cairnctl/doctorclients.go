package cairnctl

import (
	"context"
	"errors"
	"slices"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/cli/admin/visitor"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/survey"
)

// clientFindings asks the members in turn for the findings about programs and client certificates,
// the leader first. unsupported says that the members that have answered cannot examine them.
func clientFindings(
	ctx context.Context, a *frame.Session, cfg *client.Config, visits []survey.Visit,
) (found []doctor.Finding, unsupported bool) {
	var endpoints []string
	for _, v := range visits {
		switch r := v.Report; {
		case r == nil, r.Gate.Name != "", r.Leaderless(): // a finding says why
		case r.Server == survey.Etcd:
			unsupported = true
		case r.IsLeader:
			endpoints = slices.Insert(endpoints, 0, v.Endpoint)
		default:
			endpoints = append(endpoints, v.Endpoint)
		}
	}
	for _, endpoint := range endpoints {
		found, err := visitor.ClientFindings(ctx, cfg, endpoint, a.Timeout())
		switch {
		case err == nil:
			return found, false
		case !errors.Is(err, visitor.ErrNoClientFindings):
			return []doctor.Finding{doctor.ProgramsUnknown(err.Error())}, false
		}
		unsupported = true
	}
	return nil, unsupported
}
