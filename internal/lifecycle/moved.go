package lifecycle

import (
	"context"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/survey"
)

// moveCheckEvery is the time between two checks of a member's own peer URLs.
const moveCheckEvery = 5 * time.Second

// watchAddress finds out whether this member has moved, until the list of members has its URLs.
func (m *Member) watchAddress(ctx context.Context) {
	own := slices.Sorted(slices.Values(serverurl.Strings(m.Config.InitialAdvertisePeerURLs)))
	if slices.Equal(own, serverurl.Strings(config.Default().InitialAdvertisePeerURLs)) {
		return // later starts need not have the option
	}
	for listed := m.listedURLs(); listed != nil && !slices.Equal(listed, own); {
		m.checkAddress(ctx, &survey.Move{Listed: listed, Actual: own})
		if clock.Sleep(ctx, moveCheckEvery) != nil {
			return
		}
		listed = m.listedURLs()
	}
}

// checkAddress calls this member at both addresses. Different texts prove nothing: the option may
// be outdated, or have another name of the same host.
func (m *Member) checkAddress(ctx context.Context, move *survey.Move) {
	me := m.Host.MemberID()
	answers := func(urls []string) bool {
		w, err := m.Others.Witness(ctx, m.Host.ClusterID(), cluster.Member{ID: me, PeerURLs: urls})
		return err == nil && w.InPlaceOf == 0
	}
	if answers(move.Listed) || !answers(move.Actual) {
		m.move.Store(nil)
	} else if m.move.Swap(move) == nil {
		m.Log.Warn("this member has moved: update its peer URLs in the list of members",
			"listed", move.Listed, "actual", move.Actual,
			"command", move.Command(me.String()).
				With("--endpoints", m.Config.AdvertiseClientURLs[0].String()).String())
	}
}

func (m *Member) listedURLs() []string {
	me, _ := m.Host.View().Cluster.Member(m.Host.MemberID())
	return slices.Sorted(slices.Values(me.PeerURLs))
}

// openMove returns the move of this member, unless the list of members has changed since.
func (m *Member) openMove() *survey.Move {
	if move := m.move.Load(); move != nil && slices.Equal(move.Listed, m.listedURLs()) {
		return move
	}
	return nil
}
