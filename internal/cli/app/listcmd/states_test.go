//go:build long

package listcmd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/test/clitest"
)

type listJSON struct {
	Groups   []struct{ Participants []struct{ Value string } }
	Services []overview.Service
	LastRuns []overview.Job `json:"last_runs"`
	Problems []overview.Problem
}

func readJSON(t *testing.T, m *clitest.Member, line string) (list listJSON) {
	stdout, _ := m.Run(0, "", line+" -w json")
	require.NoError(t, json.Unmarshal([]byte(stdout), &list))
	return list
}

// addresses returns those that a script takes for the instances that serve.
func (list listJSON) addresses() (addresses []string) {
	for _, g := range list.Groups {
		for _, p := range g.Participants {
			addresses = append(addresses, p.Value)
		}
	}
	return addresses
}

// keysOf returns the keys and values of an instance whose process runs.
func keysOf(service, address string, phase roster.Phase, cause string) []string {
	r := roster.Record{Machine: "vm-" + address[:1], Phase: phase, Cause: cause,
		Reason: map[roster.Phase]roster.Reason{roster.Unhealthy: roster.ChecksFailed,
			roster.Ended: roster.Stopped}[phase],
		Since: time.Date(2027, 1, 5, 10, 0, 0, 0, time.UTC),
		Runs:  &roster.Stamp{Change: 7, Layers: []roster.Layer{{Prefix: "app/", ID: "1"}}}}
	key := roster.Prefix(service) + address
	pairs := []string{key, r.Encode(), key + roster.AliveSuffix, ""}
	if phase == roster.Serving {
		pairs = append(pairs, service+"/"+address, `{"Addr":"`+address+`"}`)
	}
	return pairs
}

func TestOnlyServingAddressesAreInTheTable(t *testing.T) {
	m := clitest.Start(t, addCommands)
	m.Put(m.NewLease(), slices.Concat(keysOf("web", "a:1", roster.Serving, ""),
		keysOf("web", "b:1", roster.Unhealthy, "503\x1b"),
		keysOf("web", "c:1", roster.Ended, "it was stopped"),
		keysOf("web", "d:1", roster.Serving, "")[:2],
		[]string{"web/e:1", `{"Addr":"e:1"}`})...)

	stdout, stderr := m.Run(0, "", "services")
	require.Regexp(t, `^SERVICE +ADDRESS +MACHINE +STATE +SETTINGS
web +a:1 +vm-a +healthy +7
web +e:1 +- +- +-
$`, stdout)
	require.Regexp(t, `^
NOT LISTED +ADDRESS +MACHINE +STATE +SETTINGS +SINCE +CAUSE
web +b:1 +vm-b +unhealthy +7 +2027-01-05T10:00:00Z +503\\x1b
web +c:1 +vm-c +ended +7 +\S+ +it was stopped
web +d:1 +vm-d +vanished +7 +- +it was killed.*
The service web has lost 2 instances, and has 2 in its list. b:1 on vm-b: 503\\x1b. .*
$`, stderr)

	list := readJSON(t, m, "services web/")
	require.Equal(t, []string{"a:1", "e:1"}, list.addresses())
	require.Len(t, list.Services[0].Instances, 5)
	require.Equal(t, overview.InstancesLost, list.Problems[0].Kind)
	require.Empty(t, readJSON(t, m, "services other").Services)
}

func TestATeamSeesTheStatesOfItsOwnServices(t *testing.T) {
	m := clitest.Start(t, addCommands)
	for _, service := range []string{"secret", "shop/cart", "shop/web", "web"} {
		m.Put(m.NewLease(), keysOf(service, "a:1", roster.Unhealthy, "503")...)
	}
	m.AllowOnly("read shop/ --prefix")
	require.Equal(t, "No services were found.\n", m.OK("services --user ann:a"))

	m.OK("role grant-permission r read .cairn/instances/shop/ --prefix --user root:r")
	for _, line := range []string{"services", "services shop", "services shop/"} {
		services := readJSON(t, m, line+" --user ann:a").Services
		require.Len(t, services, 2, line)
		require.Equal(t, "shop/web", services[1].Name)
		require.Equal(t, 1, services[1].Lost)
	}
}

func TestInstancesBeyondThePageAreListed(t *testing.T) {
	m := clitest.Start(t, addCommands)
	var pairs []string
	for i := range 1100 {
		pairs = append(pairs, keysOf("a", fmt.Sprint("a:", i+1), roster.Serving, "")...)
	}
	for i := range mostGroups + 10 {
		pairs = append(pairs, keysOf(fmt.Sprint("b", i), "b:1", roster.Serving, "")...)
	}
	putAll(m, m.NewLease(), pairs)
	stdout, stderr := m.Run(0, "", "services")
	require.Contains(t, stdout, "a has 100 more keys.\nThere may be more services.")
	require.Empty(t, stderr)
	require.Equal(t, 1100, readJSON(t, m, "services").Services[0].Listed)
}

func putAll(m *clitest.Member, lease client.LeaseID, pairs []string) {
	for batch := range slices.Chunk(pairs, 2*16) {
		m.Put(lease, batch...)
	}
}

func TestJobsThatNeedAPerson(t *testing.T) {
	m := clitest.Start(t, addCommands)
	lease, now := m.NewLease(), time.Now()
	record := func(name string, age time.Duration, result string) []string {
		holder := name + "/" + strconv.FormatInt(int64(lease), 16)
		r := jobrecord.Next(nil, "vm-1", holder, now.Add(-age), time.Hour)
		r.Result = result
		if result == "" {
			m.Put(lease, holder, "")
		}
		return []string{name + jobrecord.Suffix, r.Encode()}
	}
	m.Put(0, slices.Concat(record("a", 0, "exit status 3"), record("b", 5*time.Hour, "ok"),
		record("c", 5*time.Hour, ""), record("d", 0, "ok"))...)
	stdout, stderr := m.Run(0, "", "locks")
	require.Regexp(t, `^NAME.* MACHINE\nc +holder .* vm-1\n\nNAME.* RESULT
a .* exit status 3\nb .* ok\nc .* running\nd .* ok\n$`, stdout)
	require.Regexp(t, "^The job a has failed .*\nThe job b is overdue.*\nThe job c hangs.*\n$", stderr)
	require.Len(t, readJSON(t, m, "locks c/").Problems, 1)

	var pairs []string
	for i := range 1100 {
		pairs = append(pairs, record(fmt.Sprint("many/", i), 0, "ok")...)
	}
	putAll(m, 0, pairs)
	require.Len(t, readJSON(t, m, "locks many/").LastRuns, 1100)

	m.AllowOnly("read c.last-run") // and not its holder
	m.OK("role grant-permission r read d.last-run --user root:r")
	require.Len(t, readJSON(t, m, "locks --user ann:a").LastRuns, 1)
}
