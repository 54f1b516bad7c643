package lifecycle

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

	"github.com/cairn-kv/cairn/internal/api/admin"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/peer/bootstrap"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/survey"
)

const (
	askEvery    = 500 * time.Millisecond
	maxCallers  = 64
	callerLasts = 10 * time.Second
)

// joining runs a bootstrap.Joiner. It has the ports of the member until that has a cluster.
type joining struct {
	process *Process
	joiner  *bootstrap.Joiner
	check   *selfCheck
	saved   bootstrap.Memory
	logged  time.Time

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

func (p *Process) newJoiner(ctx context.Context) (*bootstrap.Joiner, error) {
	a := &p.Config.Autopilot
	return bootstrap.NewJoiner(ctx, p.Bootstrap, cluster.JoinRequest{ID: drawID(),
		Zone: a.Zone, Size: a.ClusterSize, ReplaceAfterSeconds: int64(a.ReplaceAfter / time.Second),
	}, serverurl.Strings(a.Join))
}

// AwaitCluster finds the cluster of a member with --autopilot and without data. Others get nil, and
// so does a member that starts with the data of "restore --if-empty".
func (p *Process) AwaitCluster(ctx context.Context) (c *bootstrap.Cluster, err error) {
	dir := p.Config.Dir()
	offer, err := dir.Offer()
	if err != nil || !p.Config.Autopilot.Enabled {
		return nil, err
	}
	found, err := dir.Scan()
	if err != nil || offer == nil && !found.Empty() {
		return nil, err
	}
	if c, err = p.runJoiner(ctx, offer); err == nil {
		found, err = dir.Scan()
	}
	switch {
	case err != nil || !found.HasOffer:
		return c, err
	case c == nil: // a volume with an offer was mounted late
		return p.AwaitCluster(ctx)
	}
	p.Log.Warn("the cluster runs: deleting the data of \"restore --if-empty\", and joining it")
	return c, dir.DropOffer()
}

func (p *Process) runJoiner(
	ctx context.Context, offer *cluster.Offer,
) (c *bootstrap.Cluster, err error) {
	dir := p.Config.Dir()
	// Restored data start with an open peer port, as all data do. The leader decides about a join.
	if risks := p.PeerRisks(); len(risks) > 0 && offer == nil {
		if c := p.announcedPlace(ctx); c != nil {
			return c, nil
		}
		return nil, fmt.Errorf("--autopilot needs a protected peer port, but %s. Give all members "+
			"the same --cluster-secret-file, made by \"cairn secret new\"", risks[0])
	}
	j := &joining{process: p, reason: "it looks for its cluster"}
	if j.joiner, err = p.newJoiner(ctx); err != nil {
		return nil, err
	}
	if err := dir.ReadJoining(&j.saved); err != nil {
		return nil, err
	}
	j.joiner.Memory = j.saved
	j.joiner.SetOffer(offer)
	j.archive = p.Archive
	if p.Archive != nil {
		j.joiner.Permit.Archive = "it has not read the archive yet"
	}
	j.updatePermit()
	j.presence = j.joiner.Presence()
	j.check = &selfCheck{process: p, archive: p.Archive}
	ctx, cancel := context.WithCancel(ctx)
	defer j.check.reading.Wait()
	defer cancel()
	closePorts, err := j.openPorts()
	if err != nil {
		return nil, err
	}
	defer func() { _ = closePorts() }()
	lock, err := dir.Reserve()
	if err != nil {
		return nil, err
	}
	defer func() { _ = lock.Close() }()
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
func (p *Process) announcedPlace(ctx context.Context) *bootstrap.Cluster {
	if options := p.Bootstrap; options.Existing {
		if c, err := bootstrap.Find(ctx, options); err == nil {
			return c
		}
	}
	return nil
}

// recallMembers is for a joiner that has stopped before it got any entry. Without the members, it
// would never learn that it was removed meanwhile.
func (p *Process) recallMembers(ctx context.Context, log *wal.Recovered) []cluster.Member {
	if !p.Config.Autopilot.Enabled || logState(log).LastIndex > 0 {
		return nil
	}
	if j, err := p.newJoiner(ctx); err == nil {
		for _, at := range sight(ctx, p.Others, j.URLs(nil)) {
			if uint64(at.Cluster) == log.Metadata.ClusterID && len(at.Members) > 0 {
				return at.Members
			}
		}
	}
	return nil
}

func (j *joining) round(ctx context.Context, age time.Duration) (*bootstrap.Cluster, error) {
	others, joiner := j.process.Others, j.joiner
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
		d.Start = j.process.announcedPlace(ctx)
	}
	if d.Start == nil && d.Wait != "" && j.readArchive(ctx) {
		return nil, ctx.Err() // the sightings are old now
	}
	if d.Start != nil || ctx.Err() != nil {
		return d.Start, ctx.Err()
	}
	if d.Restored {
		return nil, j.process.Config.Dir().AcceptOffer()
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
		j.process.Log.Warn("another cluster has taken the place of the one that this member has "+
			"seen", "cluster-id", is.String(), "previous-cluster-id", was.String())
	}
	j.saved = joiner.Memory
	return nil, j.process.Config.Dir().SaveJoining(j.saved)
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
	j.process.Log.Info(survey.ErrJoiner.Error(), "reason", r.Reason)
	if tell := j.process.Config.Autopilot.Waiting; tell != nil {
		tell(r.Reason, r.Spare)
	}
}

// openPorts serves the pages of a process without a cluster.
func (j *joining) openPorts() (closePorts func() error, _ error) {
	reason := func() string {
		j.mu.Lock()
		defer j.mu.Unlock()
		return j.reason
	}
	forClients := j.check.mark(admin.JoinerPages(reason, j.takeOrder, j.process.Metrics))
	return j.process.OpenJoinerPorts(forClients, j.peerPages())
}

func (j *joining) peerPages() http.Handler {
	presence := peer.JoinHandler(func(context.Context) (cluster.Presence, error) {
		j.mu.Lock()
		defer j.mu.Unlock()
		p := j.presence
		p.Knows = slices.Concat(p.Knows, j.callers.recent())
		return p, nil
	}, nil)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		j.callers.note(r)
		if r.URL.Path == peer.PathJoin {
			presence.ServeHTTP(w, r)
			return
		}
		http.Error(w, survey.ErrJoiner.Error(), http.StatusServiceUnavailable)
	})
}
