package listcmd

import (
	"context"
	"fmt"
	"maps"
	"slices"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

// readServices is for an etcd, which cannot search for instances. It reads all keys with a prefix.
func readServices(
	ctx context.Context, c *client.Client, prefix string,
) (*inspectpb.GroupsPage, error) {
	ctx = client.WithRequireLeader(ctx)
	now, err := c.Get(ctx, prefix, client.WithPrefix(), client.WithCountOnly())
	if isDenied(err) {
		return nil, fmt.Errorf("%w: with etcd, name a prefix that you may read, like web/", err)
	} else if err != nil {
		return nil, explainAccess(err, "read", prefix)
	}
	page := &inspectpb.GroupsPage{Revision: now.Header.GetRevision()}
	groups := map[string]*inspectpb.Group{}
	groupOf := func(name string) *inspectpb.Group {
		if groups[name] == nil {
			groups[name] = &inspectpb.Group{Name: []byte(name)}
		}
		return groups[name]
	}
	for kv, err := range c.Prefix(ctx, prefix, client.WithRev(page.Revision)) {
		if err != nil {
			return nil, err
		}
		k := overview.KeyOf(kv)
		p := &inspectpb.Participant{Key: kv.Key, Lease: kv.Lease, CreateRevision: kv.CreateRevision}
		if service, address, ok := keylayout.DrainedOf(k.Name); ok {
			p.Value = address
			groupOf(service).Drained = append(groupOf(service).Drained, p)
		} else if in, ok := overview.InstanceOf(k); ok {
			p.State, p.Layout, p.Metadata = inspectpb.Participant_INSTANCE, in.Layout, in.Metadata
			p.Value, p.Addresses = in.Addresses[0], in.Addresses
			g := groupOf(in.Service)
			g.Participants, g.Count = append(g.Participants, p), g.Count+1
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		page.Groups = append(page.Groups, groups[name])
	}
	return page, nil
}
