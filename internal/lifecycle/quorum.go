package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// awaitQuorum is the gate that opens when the cluster knows this member, and it has caught up.
func (m *Member) awaitQuorum(ctx context.Context) error {
	select {
	case <-m.Host.Ready():
	case <-ctx.Done():
		return ctx.Err()
	}

	err := m.catchUp(ctx)
	if err != nil {
		return err
	}
	return m.awaitHearing(ctx)
}

// catchUp waits for a linearizable read. Until then, the calls of clients would time out here. A
// member that is corrupt or cannot write may never catch up, and must open for its repair.
func (m *Member) catchUp(ctx context.Context) error {
	read := make(chan error, 1)
	next := time.After(0)
	for {
		_, changed := m.Host.Health()
		cause := m.Host.Verdict().Cause
		if cause == wire.CauseCorrupt || cause == wire.CauseCannotWrite {
			return nil
		}

		select {
		case <-next:
			go func() { read <- m.Host.Read(ctx) }() // it ends at its timeout, or with the host
		case err := <-read:
			if err == nil {
				return nil
			}
			next = time.After(checkEvery / 10)
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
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
	return "catching up with the leader"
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
