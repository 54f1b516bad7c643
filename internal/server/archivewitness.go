package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/api/inspect"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// archivePollEvery is the time between two requests to a member that still reads the archive.
const archivePollEvery = 100 * time.Millisecond

// askAboutArchive returns what each member knows, also this one.
func (s *Server) askAboutArchive(ctx context.Context) []doctor.ArchiveWitness {
	located := map[cluster.ID][]string{} // unlike the list of members, it has changed addresses
	for _, p := range s.peers.Peers() {
		located[p.ID] = p.URLs
	}
	members := s.host.View().Cluster.Members()
	witnesses := make([]doctor.ArchiveWitness, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		m.PeerURLs = located[m.ID]
		asking.Go(func() {
			witnesses[i] = archiveAsker(s.others.Open).witness(ctx, m)
			if m.ID == s.host.MemberID() {
				witnesses[i].Archive = s.archiveReport()
			}
		})
	}
	asking.Wait()
	return witnesses
}

// archiveAsker sends requests to peer ports, to learn what other members know about the archive.
type archiveAsker func(*http.Request) (*http.Response, error)

// witness asks at all URLs of a member at the same time, because an old one may be silent. Members
// often start together, so one that still reads the archive gets as much time as a silent one.
func (send archiveAsker) witness(ctx context.Context, m cluster.Member) doctor.ArchiveWitness {
	ctx, cancel := context.WithTimeout(ctx, sightWithin)
	defer cancel()
	reports := make([]*doctor.Archive, len(m.PeerURLs))
	errs := make([]error, len(m.PeerURLs))
	var asking sync.WaitGroup
	for i, url := range m.PeerURLs {
		asking.Go(func() {
			reports[i], errs[i] = send.awaitReport(ctx, m.ID, url)
			if reports[i] != nil {
				cancel()
			}
		})
	}
	asking.Wait()
	w := doctor.ArchiveWitness{Name: cmp.Or(m.Name, m.ID.String()), Voter: !m.IsLearner,
		Archive: cmp.Or(reports...)}
	if w.Archive == nil && errors.Is(errors.Join(errs...), inspect.ErrUnknownQuestion) {
		w.Archive = &doctor.Archive{} // an etcd never waits
	}
	return w
}

// awaitReport returns an empty report for a member without an archive.
func (send archiveAsker) awaitReport(
	ctx context.Context, id cluster.ID, url string,
) (*doctor.Archive, error) {
	for {
		r, err := inspect.ReportAt(ctx, send, url)
		switch {
		case err != nil:
			return nil, err
		case r.Member != id.String():
			return nil, errors.New("another member has this address")
		case !r.Archive.StillReads():
			return cmp.Or(r.Archive, &doctor.Archive{}), nil
		}
		if err := clock.Sleep(ctx, archivePollEvery); err != nil {
			return nil, err
		}
	}
}
