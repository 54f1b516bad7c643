package listcmd

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

const (
	// lookupTimeout keeps a name server that is down from holding up the list.
	lookupTimeout = 300 * time.Millisecond
	maxLookups    = 64
)

var lockColumns = []column{
	{"STATE", func(p *inspectpb.Participant) string { return strings.ToLower(p.State.String()) }},
	{"VALUE", (*inspectpb.Participant).GetValue},
	{"TOKEN", func(p *inspectpb.Participant) string {
		return strconv.FormatInt(p.CreateRevision, 10)
	}},
}

func listLocks(ctx context.Context, a *frame.Session, c *client.Client, prefix string) error {
	page, err := askGroups(ctx, c, inspectpb.CoordinationClient.Locks, prefix)
	if err != nil && !errors.Is(err, errNoGroups) {
		return err
	}
	runs := findLastRuns(ctx, a, c, prefix)
	switch {
	case err != nil && len(runs) == 0:
		return err
	case err != nil:
		a.Note("The holders are unknown, because %v.", err)
		return printWithRuns(a, frame.View{}, false, runs)
	}
	defer noteAmbiguous(a, page, "a service")

	machines := machinesOf(page, runs)
	hosts := renewingHosts(ctx, page, net.DefaultResolver.LookupAddr)
	table := lockTable(machines, hosts)
	holders := frame.View{Simple: func(t *frame.Text) { table.print(t, page) }}
	if a.WantsJSON() {
		added := map[string]names{"machine": machines, "owner_host": hosts}
		if holders.JSON, err = groupsAsJSON(page, added); err != nil {
			return err
		}
	}
	return printWithRuns(a, holders, len(page.Groups) > 0 || page.More, runs)
}

// names has a name for some participants.
type names map[*inspectpb.Participant]string

// lockTable shows a host beside its address, and not as the machine of the holder: it may be that
// of a proxy, or of a router that translates addresses.
func lockTable(machines, hosts names) groupTable {
	columns := slices.Concat(lockColumns, leaseColumns)
	columns[len(columns)-1].cell = func(p *inspectpb.Participant) string {
		if hosts[p] == "" {
			return p.Owner
		}
		return p.Owner + " (" + hosts[p] + ")"
	}
	if len(machines) > 0 {
		columns = append(columns,
			column{"MACHINE", func(p *inspectpb.Participant) string { return machines[p] }})
	}
	return groupTable{"locks", "NAME", columns}
}

// machinesOf returns the machines of the holders that run a job. The key of a lock has none.
func machinesOf(page *inspectpb.GroupsPage, runs []overview.Job) names {
	ofHolder := map[string]string{}
	for i := range runs {
		ofHolder[runs[i].Holder] = runs[i].Machine
	}
	machines := names{}
	for _, g := range page.Groups {
		for _, p := range g.Participants {
			if machine := ofHolder[string(p.Key)]; machine != "" {
				machines[p] = machine
			}
		}
	}
	return machines
}

// renewingHosts looks up the addresses that renew the leases of the holders and leaders.
func renewingHosts(
	ctx context.Context, page *inspectpb.GroupsPage,
	lookUp func(ctx context.Context, address string) ([]string, error),
) names {
	hosts := names{}
	unnamed := map[netip.Addr][]*inspectpb.Participant{}
	for _, g := range page.Groups {
		for _, p := range g.Participants {
			switch address, ok := renewerOf(p); {
			case !ok, p.State == inspectpb.Participant_WAITING:
			case len(unnamed) < maxLookups || unnamed[address] != nil:
				unnamed[address] = append(unnamed[address], p)
			}
		}
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var lookups sync.WaitGroup
	var mu sync.Mutex
	for address, holders := range unnamed {
		lookups.Go(func() {
			found, _ := lookUp(ctx, address.String()) // many addresses have no name
			if len(found) == 0 {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for _, p := range holders {
				hosts[p] = strings.TrimSuffix(found[0], ".")
			}
		})
	}
	lookups.Wait()
	return hosts
}

// renewerOf reads "ADDRESS:PORT" or "USER, ADDRESS:PORT". A loopback address is that of some
// member, so its name here would be wrong.
func renewerOf(p *inspectpb.Participant) (_ netip.Addr, ok bool) {
	from, err := netip.ParseAddrPort(p.Owner[strings.LastIndexByte(p.Owner, ' ')+1:])
	return from.Addr(), err == nil && !from.Addr().IsLoopback()
}
