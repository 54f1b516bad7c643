package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/survey"
)

// archivePollEvery is the time between two requests to a member that still reads the archive.
const archivePollEvery = 100 * time.Millisecond

// askAboutArchive returns what each member knows, also this one.
func (m *Member) askAboutArchive(ctx context.Context) []survey.ArchiveWitness {
	located := map[cluster.ID][]string{} // unlike the list of members, it has changed addresses
	for _, p := range m.Peers.Peers() {
		located[p.ID] = p.URLs
	}
	members := m.Host.View().Cluster.Members()
	return askAll(ctx, sightWithin, members,
		func(ctx context.Context, other cluster.Member) survey.ArchiveWitness {
			other.PeerURLs = located[other.ID]
			w := archiveAsker(m.Others.Open).witness(ctx, other)
			if other.ID == m.Host.MemberID() {
				w.Archive = m.archiveReport()
			}
			return w
		})
}

// archiveAsker sends requests to peer ports, to learn what other members know about the archive.
type archiveAsker func(*http.Request) (*http.Response, error)

// witness asks at all URLs of a member at the same time, because an old one may be silent. Members
// often start together, so one that still reads the archive gets as much time as a silent one.
func (send archiveAsker) witness(ctx context.Context, m cluster.Member) survey.ArchiveWitness {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var isEtcd atomic.Bool
	reports := askAll(ctx, sightWithin, m.PeerURLs,
		func(ctx context.Context, url string) *survey.Archive {
			report, err := send.awaitReport(ctx, m.ID, url)
			if report != nil {
				cancel()
			}
			if errors.Is(err, inspect.ErrUnknownQuestion) {
				isEtcd.Store(true)
			}
			return report
		})
	w := survey.ArchiveWitness{Name: cmp.Or(m.Name, m.ID.String()), Voter: !m.IsLearner,
		Archive: cmp.Or(reports...)}
	if w.Archive == nil && isEtcd.Load() {
		w.Archive = &survey.Archive{} // an etcd never waits
	}
	return w
}

// awaitReport returns an empty report for a member without an archive.
func (send archiveAsker) awaitReport(
	ctx context.Context, id cluster.ID, url string,
) (*survey.Archive, error) {
	for {
		r, err := inspect.ReportAt(ctx, send, url)
		switch {
		case err != nil:
			return nil, err
		case r.Member != id.String():
			return nil, errors.New("another member has this address")
		case !r.Archive.StillReads():
			return cmp.Or(r.Archive, &survey.Archive{}), nil
		}
		if err := clock.Sleep(ctx, archivePollEvery); err != nil {
			return nil, err
		}
	}
}
