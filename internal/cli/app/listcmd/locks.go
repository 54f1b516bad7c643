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
	"github.com/cairn-kv/cairn/internal/wire/overview"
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

	machines := machinesOf(ctx, page, runs, net.DefaultResolver.LookupAddr)
	table := groupTable{"locks", "NAME", slices.Concat(lockColumns, leaseColumns)}
	if len(machines) > 0 {
		table.columns = append(table.columns,
			column{"MACHINE", func(p *inspectpb.Participant) string { return machines[p] }})
	}
	encoded, err := groupsAsJSON(page, machines)
	if err != nil {
		return err
	}
	holders := frame.View{JSON: encoded, Simple: func(t *frame.Text) { table.print(t, page) }}
	return printWithRuns(a, holders, len(page.Groups) > 0 || page.More, runs)
}

// machinesOf returns the host names of the holders and leaders, where they can be known. The key of
// a lock has none: the record of a job has it, or the address that renews the lease leads to it.
func machinesOf(
	ctx context.Context, page *inspectpb.GroupsPage, runs []overview.Job,
	lookUp func(ctx context.Context, address string) ([]string, error),
) map[*inspectpb.Participant]string {
	ofHolder := map[string]string{}
	for i := range runs {
		ofHolder[runs[i].Holder] = runs[i].Machine
	}
	machines := map[*inspectpb.Participant]string{}
	unnamed := map[netip.Addr][]*inspectpb.Participant{}
	for _, g := range page.Groups {
		for _, p := range g.Participants {
			address, ok := renewerOf(p)
			switch machine := ofHolder[string(p.Key)]; {
			case machine != "":
				machines[p] = machine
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
			names, _ := lookUp(ctx, address.String()) // many addresses have no name
			if len(names) == 0 {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for _, p := range holders {
				machines[p] = strings.TrimSuffix(names[0], ".")
			}
		})
	}
	lookups.Wait()
	return machines
}

// renewerOf reads "ADDRESS:PORT" or "USER, ADDRESS:PORT". A loopback address is that of some
// member, so its name here would be wrong.
func renewerOf(p *inspectpb.Participant) (_ netip.Addr, ok bool) {
	from, err := netip.ParseAddrPort(p.Owner[strings.LastIndexByte(p.Owner, ' ')+1:])
	return from.Addr(), err == nil && !from.Addr().IsLoopback()
}
