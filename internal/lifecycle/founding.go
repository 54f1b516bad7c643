package lifecycle

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// This file gets the facts for bootstrap.Founding, and gives them to the joiners of other machines.

const (
	// orderLasts is short, because "cairn cluster init" repeats its order while it waits.
	orderLasts = 10 * time.Second
	// archiveEvery is how often a joiner that could found a cluster looks into its archive.
	archiveEvery = 10 * time.Second
	callEvery    = time.Second
)

func (p *Process) permissionEnded() bool {
	until := p.Config.Autopilot.FoundUntil
	return !until.IsZero() && !time.Now().Before(until)
}

// updatePermit runs before each decision.
func (j *joining) updatePermit() {
	p := &j.joiner.Permit
	p.Ended, p.Order = j.process.permissionEnded(), bootstrap.NoOrder
	j.mu.Lock()
	defer j.mu.Unlock()
	if time.Since(j.ordered) < orderLasts {
		p.Order = j.order
	}
}

// readArchive asks the store only if nothing else forbids a founding. So a store that is down
// delays no member that joins. It reports whether it has asked.
func (j *joining) readArchive(ctx context.Context) bool {
	f := j.joiner.Founding()
	f.Archive = ""
	if j.archive == nil || f.Refusal() != "" || time.Since(j.archiveRead) < archiveEvery {
		return false
	}
	ctx = objects.WithCallLimit(ctx, archiveEvery)
	j.joiner.Permit.Archive, j.archiveRead = clusterIn(ctx, j.archive), time.Now()
	return true
}

// clusterIn returns bootstrap.Permit.Archive.
func clusterIn(ctx context.Context, a *archive.Archive) string {
	all, err := a.Timelines(ctx)
	if err != nil {
		return fmt.Sprintf("it cannot read the archive %s, which may have a cluster (%v)",
			a.URL, err)
	}
	if tips := a.Tips(all); len(tips) > 0 {
		return "the archive has a cluster, in the timeline " + a.URLOf(tips[len(tips)-1].Name)
	}
	return ""
}

// takeOrder serves admin.FoundPath. There are no users yet, so only a certificate can name root.
func (j *joining) takeOrder(w http.ResponseWriter, r *http.Request) {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 || access.FromOtherSite(r) ||
		r.TLS.VerifiedChains[0][0].Subject.CommonName != "root" {
		http.Error(w, "only the client certificate of root may bootstrap a cluster",
			http.StatusForbidden)
		return
	}
	order := bootstrap.Found
	if r.URL.Query().Has(admin.FoundAnew) {
		order = bootstrap.FoundAnew
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if order != j.order || time.Since(j.ordered) >= orderLasts {
		j.process.Log.Warn("root permits the bootstrap of a cluster", "from", r.RemoteAddr,
			"anew", order == bootstrap.FoundAnew)
	}
	j.order, j.ordered = order, time.Now()
	w.WriteHeader(http.StatusNoContent)
}

// callOutsiders tells empty processes of the cluster, so that they join it, and found no second
// one. Raft calls the members. This calls the other listed addresses, and those that a forced
// recovery has removed. It notes where removed members still serve.
func (m *Member) callOutsiders(ctx context.Context) {
	dir, own := m.Config.Dir(), serverurl.Strings(m.Config.InitialAdvertisePeerURLs)
	listed := m.Bootstrap.ListedURLs()
	saved, err := dir.Dropped()
	if err != nil {
		m.Log.Warn("ignoring the members that a recovery has removed", "error", err.Error())
	}
	dropped := slices.Clone(saved)
	if m.start.Dropped != nil { // the file may be missing, in a directory of an earlier format
		dropped = m.start.Dropped
	}
	for ; ctx.Err() == nil; _ = clock.Sleep(ctx, callEvery) { // the condition sees its error
		isMember := func(url string) bool {
			return slices.Contains(own, url) || slices.ContainsFunc(m.Host.View().Cluster.Members(),
				func(o cluster.Member) bool { return slices.Contains(o.PeerURLs, url) })
		}
		select {
		case <-m.Host.Ready(): // before that, the view may still have the removed members
			dropped = slices.DeleteFunc(dropped, func(url string) bool {
				return isMember(url) && !slices.Contains(own, url)
			})
		default:
		}
		if len(dropped) < len(saved) && dir.SaveDropped(dropped) == nil {
			saved = slices.Clone(dropped)
		}
		m.dropped.Store(new(slices.Clone(dropped)))

		urls := slices.Concat(listed, dropped)
		if h := m.Host.View().History; h != nil && h.Kind == history.Forced {
			urls = append(urls, serverurl.Strings(m.Config.Autopilot.Join)...)
		}
		slices.Sort(urls)
		urls = slices.DeleteFunc(slices.Compact(urls), isMember)
		serving := askAll(ctx, callEvery, urls, func(ctx context.Context, url string) bool {
			at, err := m.Others.Presence(ctx, url, own...)
			if err != nil || at.Cluster != m.Host.ClusterID() {
				return false
			}
			return hasReplaced(m.Host.View(), at) && hasQuorum(ctx, m.Others, url)
		})
		for i, url := range urls {
			if serving[i] {
				m.removedServing.byURL.put(url, struct{}{}, callerLasts)
			}
		}
	}
}

// hasReplaced reports whether the cluster of a view was forced out of that of another member.
func hasReplaced(v *machine.View, at cluster.Presence) bool {
	_, listed := v.Cluster.Member(at.ID) // a new member replays the old history first
	return !listed && v.Position().Replaces(at.Holds)
}
