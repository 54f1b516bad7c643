package lifecycle

import (
	"errors"
	"fmt"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// ErrRemoved is the error of a start of a member that is no longer in its cluster.
var ErrRemoved = errors.New("the member has been permanently removed from the cluster")

// The log of a member that was removed in its absence does not have the removal. Without a record,
// such members would elect a leader whenever nobody is there to refuse them.

// SaveRemoval stores the removal, if the member has departed because of one.
func (m *Member) SaveRemoval() {
	select {
	case <-m.Host.Departed():
	default:
		return
	}
	if m.Host.DataLoss() != nil {
		return
	}
	tell := m.Config.Env().Removed
	if tell != nil {
		tell(m.removal())
	}
	r := datadir.Removal{Member: m.Host.MemberID(), History: m.Host.View().History.Name()}
	if err := m.Config.Dir().SaveRemoval(r); err != nil {
		m.Log.Error("cannot store the removal: do not start this member on these files again, or "+
			"removed members could form a second cluster", "error", err.Error())
	}
}

// removal returns ErrRemoved, with the member that has said so.
func (m *Member) removal() error {
	address := m.Peers.RemovedBy()
	if address == "" { // its own log has the removal
		return ErrRemoved
	}
	return fmt.Errorf("%w. The member at %s has said so", ErrRemoved, address)
}

// checkRemoval returns an error if the member has stored its removal, or may have.
func checkRemoval(start *datadir.Start) error {
	dir := start.Dir()
	r, err := dir.Removal()
	if err != nil {
		return fmt.Errorf("cannot tell whether the member was removed from the cluster: %w. If "+
			"\"cairn member list\" still has its ID, delete %s", err, dir.RemovalPath())
	}
	if r.Covers(cluster.ID(start.Log.Metadata.NodeID), start.Holds.History.Name()) {
		return ErrRemoved
	}
	return nil
}

// AfterRemoval returns the next steps for a removed member.
func AfterRemoval(c *config.Config) string {
	rejoin := fmt.Sprintf("To let it join again, move the files in %s to a safe place, run "+
		"\"cairn member add\", and start it with the printed settings", dirsOf(c))
	if c.Autopilot.Enabled {
		rejoin = fmt.Sprintf("If it was silent, a spare may have taken its place. To let it join "+
			"again, or wait as a spare, move the files in %s to a safe place, and start it again",
			dirsOf(c))
	}
	return rejoin + ". Otherwise stop it for good. If a recovery has removed it, its files may " +
		"be the only copy of some writes: see \"A member was removed\" in docs/guide/recovery.md"
}

func dirsOf(c *config.Config) string {
	if c.WALDir == "" {
		return c.DataDir
	}
	return c.DataDir + " and " + c.WALDir
}
