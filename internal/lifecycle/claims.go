package lifecycle

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/history"
	"github.com/cairn-kv/cairn/internal/survey"
)

// After a recovery, the new cluster calls the removed members (see callOutsiders), and says that
// they were removed. A clone that was started with --force-new-cluster does the same to production.

// recheckCallerAfter keeps a whole cluster from asking its spares each second.
const recheckCallerAfter = 30 * time.Second

// removalClaim is the word of another process that this member was removed.
type removalClaim struct {
	caller    cluster.Presence
	inPlaceOf cluster.ID       // the peer at whose address it has answered, or 0
	members   []cluster.Member // as this member lists them
	history   history.ID       // of this member
	hasQuorum bool
	// witnesses are this member, and the peers that still list it, in its own history.
	witnesses []cluster.ID
}

// isFromPeer reports whether the claim needs no witness.
func (c removalClaim) isFromPeer() bool {
	sameHistory := c.history == 0 || c.caller.Holds.History.Name() == c.history
	return c.inPlaceOf != 0 && (c.caller.ID == c.inPlaceOf || sameHistory)
}

// counts reports whether the member has to leave. Otherwise the caller is a second cluster.
//
// A member without a quorum may only be the first one to boot, so it believes no copy either. It
// believes its own history, and a cluster that lives on at an address of its members.
func (c removalClaim) counts() bool {
	isCopy, sharesAddress := false, c.inPlaceOf != 0
	for _, own := range c.members {
		isCopy = isCopy || own.ID == c.caller.ID // the original speaks at its listed address
		sharesAddress = sharesAddress || listsURL(c.caller.Members, own.PeerURLs...)
	}
	hasSurvivor, hasClone := c.origin()

	switch {
	case c.isFromPeer():
		return true
	case isCopy:
		return false
	case c.caller.Holds.History.Name() == c.history:
		return !c.hasQuorum
	case hasClone:
		return false
	case hasSurvivor && c.inPlaceOf != 0:
		return true
	case c.hasQuorum, c.witnessesAreQuorum():
		return false
	}
	return sharesAddress
}

// origin looks at the members that both clusters list. A survivor has stayed at its address. A
// clone has another address, or its original is a witness.
func (c removalClaim) origin() (hasSurvivor, hasClone bool) {
	for _, own := range c.members {
		for _, other := range c.caller.Members {
			switch {
			case other.ID != own.ID:
			case slices.Contains(c.witnesses, own.ID):
				hasClone = true
			case cluster.ShareURL(own.PeerURLs, other.PeerURLs):
				hasSurvivor = true
			default:
				hasClone = true
			}
		}
	}
	return hasSurvivor, hasClone
}

func (c removalClaim) witnessesAreQuorum() bool {
	votes := 0
	for _, m := range c.members {
		if !m.IsLearner && slices.Contains(c.witnesses, m.ID) {
			votes++
		}
	}
	return votes > len(cluster.Voters(c.members))/2
}

func listsURL(members []cluster.Member, urls ...string) bool {
	return slices.ContainsFunc(members,
		func(m cluster.Member) bool { return cluster.ShareURL(m.PeerURLs, urls) })
}

// askCallers hears the callers that the member does not list. hearPeers hears the others.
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
				m.hearClaim(ctx, at, 0, at.URL)
			}
		}
	}
}

// hearPeers finds out who has made a claim at the address of a peer. An empty machine there may
// have joined a clone.
func (m *Member) hearPeers(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case claim := <-m.Peers.RemovalClaims():
			m.hearPeer(ctx, claim)
			time.AfterFunc(callEvery, claim.Dismiss)
		}
	}
}

func (m *Member) hearPeer(ctx context.Context, claim peer.RemovalClaim) {
	m.hearing <- struct{}{}
	defer func() { <-m.hearing }()
	if m.Peers.RemovedBy() != "" {
		return
	}

	at := sight(ctx, m.Others, []string{claim.URL})[0]
	switch {
	case errors.Is(at.Err, cluster.ErrNoPresence): // an etcd, which joins nobody by itself
		m.Peers.AcceptRemoval(claim.Host)
	case at.Err == nil && at.Cluster == m.Host.ClusterID():
		m.hearClaim(ctx, at, claim.Peer, claim.Host)
	}
}

// awaitHearing keeps removed members from serving as a quorum while they ask their peers.
func (m *Member) awaitHearing(ctx context.Context) error {
	select {
	case m.hearing <- struct{}{}:
		<-m.hearing
	case <-ctx.Done():
		return ctx.Err()
	}
	if m.Peers.RemovedBy() != "" {
		return ErrRemoved
	}
	return nil
}

// findWitnesses returns removalClaim.witnesses.
func (c removalClaim) findWitnesses(
	ctx context.Context, others *peer.Client, me cluster.ID,
) []cluster.ID {
	var urls []string
	for _, o := range c.members {
		if o.ID != me && o.ID != c.inPlaceOf {
			urls = append(urls, o.PeerURLs...)
		}
	}

	isMe := func(o cluster.Member) bool { return o.ID == me }
	witnesses := []cluster.ID{me}
	for _, at := range sight(ctx, others, urls) {
		listsMe := slices.ContainsFunc(at.Members, isMe)
		if at.Err == nil && listsMe && at.Holds.History.Name() == c.history {
			witnesses = append(witnesses, at.ID)
		}
	}
	return witnesses
}

// hearClaim ends the member, or reports a second cluster. name stands for the caller in messages.
func (m *Member) hearClaim(
	ctx context.Context, at bootstrap.Sighting, inPlaceOf cluster.ID, name string,
) {
	v := m.Host.View()
	claim := removalClaim{caller: at.Presence, inPlaceOf: inPlaceOf, members: v.Cluster.Members(),
		history: v.History.Name(), hasQuorum: m.checkConnections() == nil}
	if claim.counts() && !claim.isFromPeer() { // witnesses can only speak against a claim
		claim.witnesses = claim.findWitnesses(ctx, m.Others, m.Host.MemberID())
	}
	if ctx.Err() != nil { // the peers had no time to answer
		return
	}
	if claim.counts() {
		m.Peers.AcceptRemoval(name)
		return
	}

	if !slices.Contains(m.secondClusters.recent(), at.URL) {
		m.Log.Error("a second cluster says that it has removed this member, which goes on",
			"url", at.URL, "holds", at.Holds.String(), "advice", survey.SecondClusterAdvice)
	}
	m.secondClusters.byURL.put(at.URL, struct{}{}, callerLasts)
}
