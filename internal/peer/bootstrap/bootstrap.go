// Package bootstrap answers one question: who are the first members of a cluster? A member asks it
// at its first start, when it has no log yet. Later starts read the answer from the log, whatever
// the options are. The package must not run a member.
package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// AskWithin is how long another member may take to answer a request of this package.
const AskWithin = 5 * time.Second

const (
	freshWithin   = 2 * time.Second // for members that may be starting at the same time
	askAgainAfter = 200 * time.Millisecond
)

// Options describes a new member, and how it finds the other members.
type Options struct {
	// Name of this member.
	Name string
	// PeerURLs are the URLs under which other members reach this one.
	PeerURLs []url.URL
	// Token distinguishes clusters whose members have the same names and URLs.
	Token string
	// InitialCluster lists the first members as "name=url,name=url". If it is empty and Discovery
	// is not used, this member is the only one.
	InitialCluster string
	// RequireInitialCluster refuses an empty list of members.
	RequireInitialCluster bool
	// Existing joins a running cluster instead of forming a new one.
	Existing bool
	// Discovery finds the first members if InitialCluster does not list them.
	Discovery Discovery
	// Version of this server.
	Version string
	// MinVersion is the lowest version of a member that can be in a cluster with this one.
	MinVersion string
	// Peers sends requests to other members.
	Peers Peers
	// Logger receives what discovery has found.
	Logger *slog.Logger
}

// Peers sends requests to other members, each under one of its peer URLs.
type Peers interface {
	// Members returns the cluster of a member, and the members of this cluster.
	Members(ctx context.Context, url string) (cluster.ID, []cluster.Member, error)
	// Version returns the version of a member, and that of its cluster: "" if it has none yet.
	Version(ctx context.Context, url string) (server, cluster string, err error)
	// CheckSecret returns an error if a member refuses this one because of the cluster's secret.
	CheckSecret(ctx context.Context, url string) error
	// Presence asks who runs at a URL. from may have the peer URLs of the caller.
	Presence(ctx context.Context, url string, from ...string) (cluster.Presence, error)
}

// Cluster is the cluster that a new member belongs to.
type Cluster struct {
	ID cluster.ID
	// Me is the new member.
	Me cluster.Member
	// Members are all members, with the new one.
	Members []cluster.Member
	// Joining is true if the cluster is running already. It sends its data to the new member.
	Joining bool
}

// Find returns the cluster of a new member.
func Find(ctx context.Context, o Options) (*Cluster, error) {
	if err := o.discover(ctx); err != nil {
		return nil, err
	}
	members, err := o.listedMembers(ctx)
	if err != nil {
		return nil, err
	}
	if o.Existing {
		return o.join(ctx, members)
	}
	c := o.first(members)
	// A member that does not answer may be starting as well.
	answers, _ := askAll(ctx, o.Peers, o.otherURLs(members), freshWithin)
	return c, c.checkNew(o.withoutPredecessor(ctx, c, answers))
}

// First returns the new cluster that the options list. It asks no other member, so it can be used
// for a cluster that starts later, such as a restored one.
func First(ctx context.Context, o Options) (*Cluster, error) {
	members, err := o.listedMembers(ctx)
	if err != nil {
		return nil, err
	}
	return o.first(members), nil
}

// listedMembers returns the peer URLs of the members that the options list, by name. This member is
// one of them.
func (o *Options) listedMembers(ctx context.Context) (map[string][]string, error) {
	members, err := o.initialMembers()
	if err != nil {
		return nil, err
	}
	if err := o.checkOwnURLs(ctx, members); err != nil {
		return nil, err
	}
	return members, o.checkDuplicates(members)
}

// first returns the cluster that begins with these members.
func (o *Options) first(members map[string][]string) *Cluster {
	c := &Cluster{}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		m := cluster.Member{
			ID:       cluster.MemberID(members[name], o.Token, 0),
			PeerURLs: members[name],
			Name:     name,
		}
		if name == o.Name {
			c.Me = m
		}
		c.Members = append(c.Members, m)
	}
	c.ID = cluster.ClusterID(c.Members)
	return c
}

// initialMembers returns the peer URLs in InitialCluster, by name of the member.
func (o *Options) initialMembers() (map[string][]string, error) {
	if o.InitialCluster == "" {
		if o.RequireInitialCluster {
			return nil, errors.New("initial cluster unset and no discovery endpoints found")
		}
		own := serverurl.Strings(o.PeerURLs)
		slices.Sort(own)
		return map[string][]string{o.Name: own}, nil
	}
	members, err := parseMembers(o.InitialCluster)
	if err != nil {
		return nil, err
	}
	if members[o.Name] == nil {
		return nil, fmt.Errorf("couldn't find local name %q in the initial cluster configuration "+
			"%q: --name must be one of the names in --initial-cluster", o.Name, o.InitialCluster)
	}
	return members, nil
}

// parseMembers reads a list of name=url and returns the URLs by name.
func parseMembers(list string) (map[string][]string, error) {
	members := map[string][]string{}
	for _, part := range strings.Split(list, ",") {
		name, u, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok && name == "" {
			continue // templates leave a comma at the end
		}
		if !ok { // the name is empty for a member that has not started yet
			return nil, fmt.Errorf("--initial-cluster has %q, which is not name=url", part)
		}
		parsed, err := serverurl.Parse(u)
		if err != nil {
			return nil, fmt.Errorf("--initial-cluster: %w", err)
		}
		members[name] = append(members[name], parsed[0].String())
	}
	for _, us := range members {
		slices.Sort(us)
	}
	return members, nil
}

// checkDuplicates returns an error if two members have the same URL.
func (o *Options) checkDuplicates(members map[string][]string) error {
	seen := map[string]bool{}
	for _, urls := range members {
		for _, u := range urls {
			if seen[u] {
				return fmt.Errorf("initial cluster %s has duplicate url", o.InitialCluster)
			}
			seen[u] = true
		}
	}
	return nil
}

// formatMember is the inverse of parseMembers for one member.
func formatMember(name string, urls []string) string {
	return name + "=" + strings.Join(urls, ","+name+"=")
}
