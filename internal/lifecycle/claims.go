package lifecycle

import (
	"context"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/survey"
)

// After a recovery, the new cluster calls the removed members (see callOutsiders), and says that
// they were removed. A clone that was started with --force-new-cluster does the same to production.

// recheckCallerAfter keeps a whole cluster from asking its spares each second.
const recheckCallerAfter = 30 * time.Second

// removalClaim is the word of a caller that this member was removed.
type removalClaim struct {
	caller    cluster.Presence
	members   []cluster.Member // as this member lists them
	history   history.ID       // of this member
	hasQuorum bool
}

// counts reports whether the member has to leave. Otherwise the caller is a second cluster.
//
// A member without a quorum may only be the first one to boot, so it believes no copy either. It
// believes its own history, and a cluster that lives on at an address of its members.
func (c removalClaim) counts() bool {
	isCopy, sharesAddress := false, false
	for _, own := range c.members {
		isCopy = isCopy || own.ID == c.caller.ID // the original speaks at its listed address
		sharesAddress = sharesAddress || listsURL(c.caller.Members, own.PeerURLs...)
	}
	return !c.hasQuorum && !isCopy && (sharesAddress || c.caller.Holds.History.Name() == c.history)
}

func listsURL(members []cluster.Member, urls ...string) bool {
	return slices.ContainsFunc(members,
		func(m cluster.Member) bool { return cluster.ShareURL(m.PeerURLs, urls) })
}

// askCallers hears the callers that the member does not list. The transport hears the others.
func (m *Member) askCallers(ctx context.Context) {
	var harmless expiringMap[string, struct{}]
	for clock.Sleep(ctx, clock.UntilNext(callEvery)) == nil {
		v, skipped := m.Host.View(), harmless.current()
		if m.checkConnections() != nil {
			skipped = nil
		}
		urls := slices.DeleteFunc(m.callers.recent(), func(url string) bool {
			_, skip := skipped[url]
			return skip || listsURL(v.Cluster.Members(), url)
		})
		// Without a history, a restored cluster could not tell itself from the old one.
		if len(urls) == 0 || v.History.Name() == 0 || len(m.PeerRisks()) > 0 {
			continue
		}
		isMe := func(o cluster.Member) bool { return o.ID == m.Host.MemberID() }
		for _, at := range sight(ctx, m.Others, urls) {
			switch {
			case at.Err != nil:
			case at.Cluster != m.Host.ClusterID() || slices.ContainsFunc(at.Members, isMe):
				harmless.put(at.URL, struct{}{}, recheckCallerAfter)
			case m.Peers.SaysRemoved(ctx, m.Others, at.URL):
				m.hearClaim(at)
			}
		}
	}
}

func (m *Member) hearClaim(at bootstrap.Sighting) {
	v := m.Host.View()
	claim := removalClaim{caller: at.Presence, members: v.Cluster.Members(),
		history: v.History.Name(), hasQuorum: m.checkConnections() == nil}
	if claim.counts() {
		m.Peers.AcceptRemoval(at.URL)
		return
	}
	if !slices.Contains(m.secondClusters.recent(), at.URL) {
		m.Log.Error("a second cluster says that it has removed this member, which goes on",
			"url", at.URL, "holds", at.Holds.String(), "advice", survey.SecondClusterAdvice)
	}
	m.secondClusters.byURL.put(at.URL, struct{}{}, callerLasts)
}
