package inspect

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// coordinated returns locks and services among other keys, which have the lease othersLease.
func coordinated(t testing.TB, others int, othersLease int64) *machine.View {
	eng := mem.New()
	store, err := mvcc.Open(eng, nil)
	require.NoError(t, err)
	leases, err := lease.Open(eng)
	require.NoError(t, err)
	put := func(key, value string, id int64) {
		b := eng.NewBatch()
		store.Put(b, []byte(key), []byte(value), id)
		if id != 0 {
			leases.Put(b, lease.Lease{ID: id, TTL: 10})
			leases.Attach(id, key)
		}
		store.End()
		store.TakeChanges()
		require.NoError(t, eng.Commit(b))
	}
	for i := range others {
		put(fmt.Sprintf("events/%07d", i), "a value of another program", othersLease)
	}
	put("job/data", "1", 0)
	put("job/sub/1a", "", 0x1a)
	put("job/1c", "", 0x1c)
	put("job/host", "", 0x1a)
	put("job/1b", "", 0x1b)
	put("lead/27", "node", 27)
	put("lead/1a", "go", 0x1a)
	for i, kind := range []string{"read", "read", "write", "read"} {
		put(fmt.Sprintf("rw/%s/179800000000000000%d", kind, i), "", 0x1a)
	}
	put("shop/a:1", `{"Op":0,"Addr":"a:1"}`, 0x1a)
	put("shop/1b", `{"Addr":"b:1"}`, 0x1b)
	put("shop/fixed", `{"Addr":"c:1"}`, 0)
	put("shop/config", `{"timeout":100}`, 0x1a)
	put("shop/admin/unix:///s", `{"Addr":"unix:///s"}`, 0x1a)
	return &machine.View{KV: store.View(), Leases: leases.View()}
}

func searchIn(t testing.TB, v *machine.View, limit int, readable wire.Range) *groupSearch {
	return &groupSearch{ctx: t.Context(), limit: limit,
		keyspace: newKeyspace(v, []wire.Range{readable}, wire.Range{})}
}

func (x *groupSearch) locks() []string { return groupLines(x.run(lockLayout{x})) }
func (x *groupSearch) services() []string {
	return groupLines(x.run(&serviceLayout{groupSearch: x}))
}

func groupLines(page *inspectpb.GroupsPage) (lines []string) {
	for _, g := range page.Groups {
		line := string(g.Name)
		for _, p := range g.Participants {
			line += fmt.Sprintf(" %v:%x=%s", p.State, p.Lease, p.Value)
		}
		lines = append(lines, line)
	}
	if page.More {
		lines = append(lines, "more")
	}
	return lines
}

func TestLocksAndServices(t *testing.T) {
	locks := []string{"job HOLDER:1c= WAITING:1a= WAITING:1b=", "job/sub HOLDER:1a=",
		"lead LEADER:1b=node WAITING:1a=go", "rw HOLDER:1a= HOLDER:1a= WAITING:1a= WAITING:1a="}
	services := []string{"shop INSTANCE:1a=a:1 INSTANCE:1b=b:1 INSTANCE:0=c:1",
		"shop/admin INSTANCE:1a=unix:///s"}
	for _, others := range []int{0, 2000} {
		v := coordinated(t, others, 0)
		x := searchIn(t, v, 4, wire.Range{})
		require.Equal(t, locks, x.locks())
		require.Less(t, x.visited, 50, "keys without a lease cost nothing")
		require.Equal(t, services, searchIn(t, v, 4, wire.Range{}).services())
		require.Equal(t, []string{locks[0], "more"}, searchIn(t, v, 1, wire.Range{}).locks())

		withoutHolder := wire.Range{Hi: "job/1c"}
		require.Equal(t, []string{"job UNKNOWN:1b="}, searchIn(t, v, 4, withoutHolder).locks())
		require.Empty(t, searchIn(t, v, 4, withoutHolder).services())
	}
	v := coordinated(t, mostValues+1, 9)
	require.Equal(t, append(services, "more"), searchIn(t, v, 4, wire.Range{}).services())
}

func BenchmarkGroupsAmongAMillionKeys(b *testing.B) {
	for _, id := range []int64{0, 0x694d7550f0e4bb0c} {
		v := coordinated(b, 1_000_000, id)
		for name, list := range map[string]func(*groupSearch) []string{
			"locks": (*groupSearch).locks, "services": (*groupSearch).services} {
			b.Run(fmt.Sprintf("%s/leased=%t", name, id != 0), func(b *testing.B) {
				for b.Loop() {
					require.NotEmpty(b, list(searchIn(b, v, usualGroups, wire.Range{})))
				}
			})
		}
	}
}
