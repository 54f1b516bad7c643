package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/api/listener"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

const (
	askEvery    = 500 * time.Millisecond
	maxCallers  = 64
	callerLasts = 10 * time.Second
)

// joining runs a bootstrap.Joiner. It has the ports of the member until that has a cluster.
type joining struct {
	server *Server
	joiner *bootstrap.Joiner
	check  *selfCheck
	saved  bootstrap.Memory
	logged time.Time

	callers callerList

	archive     *archive.Archive // nil without --archive
	archiveRead time.Time

	mu       sync.Mutex
	presence cluster.Presence
	reason   string
	order    bootstrap.Order
	ordered  time.Time
}

func drawID() cluster.ID { return 1 + rand.N(cluster.MaxJoinerID) }

func (s *Server) newJoiner(ctx context.Context) (*bootstrap.Joiner, error) {
	a := &s.cfg.Autopilot
	return bootstrap.NewJoiner(ctx, s.bootstrapOptions(), cluster.JoinRequest{ID: drawID(),
		Zone: a.Zone, Size: a.ClusterSize, ReplaceAfterSeconds: int64(a.ReplaceAfter / time.Second),
	}, serverurl.Strings(a.Join))
}

// awaitCluster finds the cluster of a member with --autopilot and without data. Others get nil, and
// so does a member that starts with the data of "restore --if-empty".
func (s *Server) awaitCluster(
	ctx context.Context, archived *archive.Archive,
) (c *bootstrap.Cluster, err error) {
	dir := s.cfg.Dir()
	offer, err := dir.Offer()
	if err != nil || !s.cfg.Autopilot.Enabled {
		return nil, err
	}
	found, err := dir.Scan()
	if err != nil || offer == nil && !found.Empty() {
		return nil, err
	}
	if c, err = s.runJoiner(ctx, archived, offer); err == nil {
		found, err = dir.Scan()
	}
	switch {
	case err != nil || !found.HasOffer:
		return c, err
	case c == nil: // a volume with an offer was mounted late
		return s.awaitCluster(ctx, archived)
	}
	s.log.Warn("the cluster runs: deleting the data of \"restore --if-empty\", and joining it")
	return c, dir.DropOffer()
}

func (s *Server) runJoiner(
	ctx context.Context, archived *archive.Archive, offer *cluster.Offer,
) (c *bootstrap.Cluster, err error) {
	dir := s.cfg.Dir()
	// Restored data start with an open peer port, as all data do. The leader decides about a join.
	if risks := s.peerRisks(); len(risks) > 0 && offer == nil {
		if c := s.announcedPlace(ctx); c != nil {
			return c, nil
		}
		return nil, fmt.Errorf("--autopilot needs a protected peer port, but %s. Give all members "+
			"the same --cluster-secret-file, made by \"cairn secret new\"", risks[0])
	}
	j := &joining{server: s, reason: "it looks for its cluster"}
	if j.joiner, err = s.newJoiner(ctx); err != nil {
		return nil, err
	}
	if err := dir.ReadJoining(&j.saved); err != nil {
		return nil, err
	}
	j.joiner.Memory = j.saved
	j.joiner.SetOffer(offer)
	if j.archive = archived; archived != nil {
		j.joiner.Permit.Archive = "it has not read the archive yet"
	}
	j.updatePermit()
	j.presence = j.joiner.Presence()
	var open closers
	defer func() { _ = open.close() }() // only ports and a lock
	j.check = &selfCheck{server: s, archive: archived}
	ctx, cancel := context.WithCancel(ctx)
	defer j.check.reading.Wait()
	defer cancel()
	if err := j.serve(&open); err != nil {
		return nil, err
	}
	lock, err := dir.Reserve()
	if err != nil {
		return nil, err
	}
	open.pushErr(lock.Close)
	for began := time.Now(); ; {
		found, err := dir.Scan() // a volume with data may be mounted late
		waits := found.Empty() || offer != nil && found.HasOffer
		if err != nil || !waits {
			return nil, err
		}
		if c, err = j.round(ctx, time.Since(began)); err != nil || c != nil {
			return c, err
		}
		if err := clock.Sleep(ctx, askEvery); err != nil {
			return nil, err
		}
	}
}

// announcedPlace joins as a member without autopilot does. That needs "member add", but neither a
// protected peer port nor cairn on the other members. It returns nil if there is no such place.
func (s *Server) announcedPlace(ctx context.Context) *bootstrap.Cluster {
	if options := s.bootstrapOptions(); options.Existing {
		if c, err := bootstrap.Find(ctx, options); err == nil {
			return c
		}
	}
	return nil
}

// firstCluster returns the cluster of a member without a log.
func (s *Server) firstCluster(ctx context.Context) (*bootstrap.Cluster, error) {
	switch {
	case !s.cfg.Autopilot.Enabled:
		return bootstrap.Find(ctx, s.bootstrapOptions())
	case s.joined == nil:
		return nil, fmt.Errorf("%s is not empty, but has no log: move its files away, and start "+
			"again", s.cfg.DataDir)
	}
	return s.joined, nil
}

// recallMembers is for a joiner that has stopped before it got any entry. Without the members, it
// would never learn that it was removed meanwhile.
func (s *Server) recallMembers(ctx context.Context, log *wal.Recovered) []cluster.Member {
	if !s.cfg.Autopilot.Enabled || logState(log).LastIndex > 0 {
		return nil
	}
	if j, err := s.newJoiner(ctx); err == nil {
		for _, at := range sight(ctx, s.others, j.URLs(nil)) {
			if uint64(at.Cluster) == log.Metadata.ClusterID && len(at.Members) > 0 {
				return at.Members
			}
		}
	}
	return nil
}

func (j *joining) round(ctx context.Context, age time.Duration) (*bootstrap.Cluster, error) {
	others, joiner := j.server.others, j.joiner
	var from []string
	if joiner.Memory.Cluster != 0 { // a spare is in no list, so nobody would ask what it has seen
		from = joiner.Me.PeerURLs
	}
	all := sight(ctx, others, joiner.URLs(j.callers.recent()), from...)
	j.updatePermit()
	d := joiner.Decide(all, age)
	if d.Wait != "" && slices.ContainsFunc(all, func(s bootstrap.Sighting) bool {
		return errors.Is(s.Err, cluster.ErrNoPresence)
	}) {
		d.Start = j.server.announcedPlace(ctx)
	}
	if d.Start == nil && d.Wait != "" && j.readArchive(ctx) {
		return nil, ctx.Err() // the sightings are old now
	}
	if d.Start != nil || ctx.Err() != nil {
		return d.Start, ctx.Err()
	}
	if d.Restored {
		return nil, j.server.cfg.Dir().AcceptOffer()
	}
	response := cluster.JoinResponse{Reason: d.Wait}
	if d.Ask != "" {
		var err error
		q := joiner.Request()
		q.Readiness = j.check.readiness()
		if response, err = others.Join(ctx, d.Ask, q); err != nil {
			response.Reason = fmt.Sprintf("it cannot ask %s (%v)", d.Ask, err)
		}
	}
	if response.Removed {
		joiner.Me.ID = drawID()
	}
	joiner.Memory.Claim = cmp.Or(response.Claim, joiner.Memory.Claim)
	j.check.heard(ctx, joiner.Request().Cluster, response.Spare)
	j.show(response)
	if reflect.DeepEqual(j.saved, joiner.Memory) {
		return nil, nil
	}
	if was, is := j.saved.Cluster, joiner.Memory.Cluster; was != 0 && is != 0 && was != is {
		j.server.log.Warn("another cluster has taken the place of the one that this member has "+
			"seen", "cluster-id", is.String(), "previous-cluster-id", was.String())
	}
	j.saved = joiner.Memory
	return nil, j.server.cfg.Dir().SaveJoining(j.saved)
}

// volatile matches the countdowns and ports in a reason.
var volatile = regexp.MustCompile(`\b(\d[\dhm]*s|\d{5})\b`)

// show publishes the reason. The log gets each new one, and repeats it once a minute unless the
// member is an idle spare.
func (j *joining) show(r cluster.JoinResponse) {
	j.mu.Lock()
	old := j.reason
	j.reason, j.presence = r.Reason, j.joiner.Presence()
	j.mu.Unlock()
	if volatile.ReplaceAllString(old, "") == volatile.ReplaceAllString(r.Reason, "") &&
		(time.Since(j.logged) < time.Minute || r.Spare && old == r.Reason) {
		return
	}
	j.logged = time.Now()
	j.server.log.Info(doctor.ErrJoiner.Error(), "reason", r.Reason)
	if tell := j.server.cfg.Autopilot.Waiting; tell != nil {
		tell(r.Reason, r.Spare)
	}
}

// serve opens the ports. Those for clients speak only HTTP/1: a gRPC client finds no server, and
// sends all its calls to the other members.
func (j *joining) serve(open *closers) error {
	s, cfg := j.server, &j.server.cfg
	clients, err := listener.Listen(
		slices.Concat(cfg.ListenClientURLs, cfg.ListenClientHTTPURLs, cfg.ListenMetricsURLs),
		clientOptions(cfg, s.tls.clients, protocolHTTP1))
	if err != nil {
		return err
	}
	var serving sync.WaitGroup
	open.push(serving.Wait)
	open.push(func() { listener.CloseAll(clients) })
	peers, err := listener.Listen(cfg.ListenPeerURLs, peerOptions(cfg, s.tls.peers, s.keys))
	if err != nil {
		return err
	}
	s.files.LimitConnections(clients, nil, peers, s.log)
	forPeers := servePeers(peers, s.keys, s.log)
	forPeers.setHandler(j.peerPages())
	open.pushErr(forPeers.stop)
	pages := listener.NewHTTPServer(admin.JoinerPages(func() string {
		j.mu.Lock()
		defer j.mu.Unlock()
		return j.reason
	}, j.takeOrder, promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{})), s.log)
	pages.Handler = j.check.mark(pages.Handler)
	open.pushErr(pages.Close)
	for _, l := range clients {
		serving.Go(func() { _ = l.ServeHTTP(pages) }) // it ends with its listener
	}
	return nil
}

func (j *joining) peerPages() http.Handler {
	presence := peer.JoinHandler(func(context.Context) (cluster.Presence, error) {
		j.mu.Lock()
		defer j.mu.Unlock()
		p := j.presence
		p.Knows = slices.Concat(p.Knows, j.callers.recent())
		return p, nil
	}, nil)
	pages := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		j.callers.note(r)
		if r.URL.Path == peer.PathJoin {
			presence.ServeHTTP(w, r)
			return
		}
		http.Error(w, doctor.ErrJoiner.Error(), http.StatusServiceUnavailable)
	})
	none := func(*http.Request) bool { return false }
	return access.PeerPages(j.server.audit, j.server.keys.Guard(pages, none))
}
