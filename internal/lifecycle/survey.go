package lifecycle

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// peerSurveyor makes a survey.Survey at the peer ports, because a member without a quorum cannot
// log a user in.
type peerSurveyor struct {
	ask     *peer.Client
	cluster cluster.ID
}

// around returns the visit to a member, and then those to all others that anybody knows.
func (p peerSurveyor) around(ctx context.Context, first survey.Visit) []survey.Visit {
	visit := func(url string) survey.Visit {
		if url == first.Endpoint {
			return first
		}
		return p.visit(ctx, url, sightWithin)
	}
	return survey.Survey([]string{first.Endpoint}, survey.NextPeerURLs, visit)
}

// visit waits up to within for each response that needs no quorum.
func (p peerSurveyor) visit(ctx context.Context, url string, within time.Duration) survey.Visit {
	sighting, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	at, err := p.ask.Presence(sighting, url)
	v := survey.Visit{Endpoint: url, Err: err, Fault: peer.FaultOf(err)}
	switch {
	case v.Fault != "":
	case err != nil:
		v.Report = p.listOnly(ctx, url)
		v.Quorum = v.Report != nil && hasQuorum(ctx, p.ask, url)
	case at.Cluster == 0:
		v.Err, v.Knows = survey.ErrJoiner, at.Knows
	case at.Cluster != p.cluster:
		v.Err, v.Fault = errors.New("it belongs to another cluster"), wire.LinkOtherCluster
	default:
		asking, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		r, err := inspect.ReportAt(asking, p.ask.Open, url)
		if err != nil { // without its alarms, its position says too little
			r = &survey.Report{Member: at.ID.String(), Name: at.Name, Cluster: at.Cluster.String(),
				Members: listOf(at.Members)}
		} else {
			r.Position, r.Last = &at.Holds, at.Last
		}
		v.Report, v.Knows = r, at.Knows
		v.Quorum = (err != nil || r.Leader != "") && hasQuorum(ctx, p.ask, url)
	}
	return v
}

// listOnly returns what an etcd tells, too, and a member that hangs. It is nil if no member of the
// cluster answers.
func (p peerSurveyor) listOnly(ctx context.Context, url string) *survey.Report {
	ctx, cancel := context.WithTimeout(ctx, bootstrap.AskWithin-sightWithin)
	defer cancel()
	id, members, err := p.ask.Members(ctx, url)
	if err != nil || id != p.cluster {
		return nil
	}
	r := &survey.Report{Member: url, Name: url, Cluster: id.String(), Members: listOf(members)}
	for _, m := range r.Members {
		if slices.Contains(m.PeerURLs, url) {
			r.Member, r.Name = m.ID, m.Name
		}
	}
	return r
}

func listOf(members []cluster.Member) (list []survey.Member) {
	for _, m := range members {
		list = append(list, survey.Member{ID: m.ID.String(), Name: m.Name, Learner: m.IsLearner,
			PeerURLs: m.PeerURLs})
	}
	return list
}

// hasQuorum reports whether a member reaches a quorum. It may see others that the caller does not.
func hasQuorum(ctx context.Context, ask *peer.Client, url string) bool {
	ctx, cancel := context.WithTimeout(ctx, bootstrap.AskWithin)
	defer cancel()
	// Each release answers this question only after a linearizable read.
	_, err := ask.DowngradeEnabled(ctx, url)
	return err == nil
}

// callerList has the peer URLs of the members and spares that have called lately. They may be in
// no list of this process.
type callerList struct {
	byURL expiringMap[string, struct{}]
}

func (c *callerList) note(r *http.Request) {
	for _, url := range peer.CallerURLs(r) {
		c.byURL.put(url, struct{}{}, callerLasts)
	}
}

func (c *callerList) recent() []string { return slices.Sorted(maps.Keys(c.byURL.current())) }
