package listcmd

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/wire/jobrecord"
	"github.com/cairn-kv/cairn/internal/wire/overview"
)

func TestServicesWithChineseNamesKeepTheirColumns(t *testing.T) {
	instance := []*inspectpb.Participant{{Value: "a:80"}}
	var out frame.Text
	page := &inspectpb.GroupsPage{Groups: []*inspectpb.Group{
		{Name: []byte("订单服务"), Participants: instance},
		{Name: []byte("web"), Participants: instance},
	}}
	serviceTable(page, nil).print(&out, page)
	require.Regexp(t, "^SERVICE   ADDRESS.*\n订单服务  a:80.*\nweb       a:80.*\n$", out.String())
}

func TestALeaderHasItsHostNameIfItCanBeKnown(t *testing.T) {
	const leader, waiting = inspectpb.Participant_LEADER, inspectpb.Participant_WAITING
	all := []*inspectpb.Participant{
		{Key: []byte("job/1"), State: leader},
		{State: leader, Owner: "ann, 192.0.2.1:4000"},
		{State: leader, Owner: "192.0.2.2:4000"},
		{State: leader, Owner: "127.0.0.1:4000"},
		{State: waiting, Owner: "192.0.2.3:4000"},
	}
	runs := []overview.Job{{Record: jobrecord.Record{Holder: "job/1", Machine: "web-1"}}}
	lookUp := func(_ context.Context, address string) ([]string, error) {
		if address == "192.0.2.2" {
			return nil, errors.New("no such host")
		}
		return []string{"web-2.example.com."}, nil
	}
	page := &inspectpb.GroupsPage{Groups: []*inspectpb.Group{{Participants: all}}}
	machines := machinesOf(t.Context(), page, runs, lookUp)
	require.Len(t, machines, 2)
	require.Equal(t, "web-1", machines[all[0]])
	require.Equal(t, "web-2.example.com", machines[all[1]])
}
