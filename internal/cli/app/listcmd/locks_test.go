package listcmd

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/overview"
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
	machines, hosts := machinesOf(page, runs), renewingHosts(t.Context(), page, lookUp)
	require.Equal(t, names{all[0]: "web-1"}, machines)
	require.Equal(t, names{all[1]: "web-2.example.com"}, hosts)

	var out frame.Text
	lockTable(machines, hosts).print(&out, page)
	require.Contains(t, out.String(), "ann, 192.0.2.1:4000 (web-2.example.com)  -\n",
		"the address may be that of a proxy, so its name is not the machine")
}

func TestASilentNameServerDoesNotHoldUpTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page := &inspectpb.GroupsPage{Groups: []*inspectpb.Group{{
			Participants: []*inspectpb.Participant{
				{State: inspectpb.Participant_LEADER, Owner: "192.0.2.1:4000"},
				{State: inspectpb.Participant_LEADER, Owner: "192.0.2.2:4000"}}}}}
		silent := func(ctx context.Context, _ string) ([]string, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		began := time.Now()
		require.Empty(t, renewingHosts(t.Context(), page, silent))
		require.Equal(t, lookupTimeout, time.Since(began))
	})
}
