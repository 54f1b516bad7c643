package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// awaitQuorum is the gate that opens when the cluster has committed an entry of this member.
func (m *Member) awaitQuorum(ctx context.Context) error {
	select {
	case <-m.Host.Ready():
		return m.awaitHearing(ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// missingForQuorum says what awaitQuorum waits for.
func (m *Member) missingForQuorum() string {
	err := m.checkConnections()
	switch {
	case err != nil:
		return err.Error()
	case m.Host.Leader() == 0:
		return "waiting for the members to elect a leader"
	}
	return "waiting for the leader's answer"
}

// checkConnections returns nil if the member is connected to a quorum.
func (m *Member) checkConnections() error {
	members := m.Host.View().Cluster.Members()
	if len(members) == 0 {
		members = m.start.Cluster.Members
	}
	var missing []string
	for _, o := range members {
		_, connected := m.Peers.ActiveSince(o.ID)
		if !o.IsLearner && !connected && o.ID != m.Host.MemberID() {
			name := cmp.Or(o.Name, "member "+o.ID.String())
			missing = append(missing, name+" at "+strings.Join(o.PeerURLs, " "))
		}
	}
	voters := len(cluster.Voters(members))
	need := voters/2 + 1 - (voters - len(missing))
	if need <= 0 {
		return nil
	}
	return fmt.Errorf("waiting for %d more of %d members: cannot reach %s", need, voters,
		strings.Join(missing, ", "))
}
