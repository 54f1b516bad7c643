package replica

import (
	"errors"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/membershippb"

	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

const (
	// versionsEvery is the time between two questions for the members' versions.
	versionsEvery = 4 * time.Second
	// firstVersion is the cluster's version as long as not all members have told theirs.
	firstVersion = "3.0.0"
)

// versions is what a leader keeps in step with the versions of the members.
type versions struct {
	asking         bool
	askedVersions  time.Duration
	askedDowngrade time.Duration
	storage        string // the schema of the database that was reported last
	mirrorRefused  string // why the v2 keys could not be mirrored the last time
	mirroring      bool
	metEtcd        bool // see meetEtcd
}

// agreeOnVersions asks the members for their versions if it is time. A leader calls it once a
// second; first is set for the first time in a term.
func (r *Replica) agreeOnVersions(now time.Duration, first bool) {
	downgrade := r.view.Downgrade.Enabled && now-r.askedDowngrade >= r.cfg.DowngradeEvery
	// The first leader is often elected before the last founder runs.
	lateFounder := r.view.Cluster.Version() == firstVersion &&
		r.roster().AllOthers(func(p PeerState) bool { return p.Active })
	due := first || downgrade || lateFounder || now-r.askedVersions >= versionsEvery
	if r.asking || !due {
		return
	}
	r.foundHistory()
	r.asking, r.askedVersions = true, now
	if downgrade {
		r.askedDowngrade = now
	}
	q := poll.Question{Kind: poll.AskVersion}
	r.polls.Ask(now, q, r.roster().Others(), func(_ time.Duration, all []poll.Reply) {
		r.asking = false
		if !r.acts() {
			return
		}
		lowest, highest, known := r.rangeOfVersions(all)
		r.setVersion(lowest, known)
		if down := r.view.Downgrade; downgrade && down.Enabled && known &&
			lowest == down.TargetVersion && highest == down.TargetVersion {
			r.event(&DowngradeEnded{Version: down.TargetVersion})
			r.proposeOwn(nil, r.leadTerm, wire.KindDowngradeInfoSet,
				&membershippb.DowngradeInfoSetRequest{})
		}
	})
}

// rangeOfVersions returns the lowest and the highest minor version; known is false if a member has
// not told its version.
func (r *Replica) rangeOfVersions(others []poll.Reply) (lowest, highest string, known bool) {
	lowest = wire.MinorVersion(r.cfg.Version)
	highest = lowest
	for _, a := range others {
		v := wire.MinorVersion(a.Version)
		if a.Err != nil || v == "" {
			return "", "", false
		}
		if wire.CompareVersions(v, lowest) < 0 {
			lowest = v
		}
		if wire.CompareVersions(v, highest) > 0 {
			highest = v
		}
	}
	return lowest, highest, true
}

// nextVersion returns the version that the leader has to set, or "". lowest is the lowest version
// of all members, if it is known. A new cluster gets this version. Later it rises only when the
// operator asks for it: see docs/decisions/log.md#the-cluster-version. A downgrade begins only
// while all members are of later versions than its target.
func nextVersion(now string, down machine.Downgrade, lowest string, known bool) string {
	upTo := func(limit string) string {
		limit = slices.MinFunc([]string{limit, lowest}, wire.CompareVersions)
		return slices.MaxFunc([]string{limit, now}, wire.CompareVersions)
	}
	next := ""
	switch {
	case now == "" && known:
		next = lowest
	case now == "":
		next = firstVersion
	case !known:
	case down.Enabled:
		if wire.CompareVersions(down.TargetVersion, now) < 0 &&
			wire.CompareVersions(down.TargetVersion, lowest) < 0 {
			next = down.TargetVersion
		}
	case down.RiseTo != "":
		next = upTo(down.RiseTo) // also if it stays the same: the entry ends the request
	case now == firstVersion:
		next = lowest
	case upTo(wire.OldestMember) != now: // after etcd 3.4, which cannot come back as a member
		next = upTo(wire.OldestMember)
	}
	return next
}

// setVersion proposes the next version of the cluster, if there is one.
func (r *Replica) setVersion(lowest string, known bool) {
	now := r.view.Cluster.Version()
	if next := nextVersion(now, r.view.Downgrade, lowest, known); next != "" {
		r.event(&VersionProposed{From: now, To: next})
		r.proposeOwn(nil, r.leadTerm, wire.KindClusterVersionSet,
			&membershippb.ClusterVersionSetRequest{Ver: next})
	}
}

// reportStorage reports a change of the database's schema.
func (r *Replica) reportStorage() {
	if v := r.view; v.StorageVersion != r.storage {
		r.storage = v.StorageVersion
		r.event(&StorageChanged{Version: v.StorageVersion, Downgrade: v.Downgrade.TargetVersion})
	}
}

var errMirrorBesideEtcd = errors.New("an etcd is among the members, which does not know the v2 API of a cairn")

// Members guard only the present prefix. At another one, anybody could read the earlier revisions.
var errMirrorGuarded = errors.New("the history of the mirror has keys that users of v2 guard: " +
	"turn on authentication of the v3 API before you end or move the mirror")

// setMirror has the keys of the v2 API mirrored in the keyspace as this member is configured, if it
// is.
func (r *Replica) setMirror(now time.Duration) {
	want := r.cfg.Mirror
	if want == nil || r.mirroring || *want == r.view.Mirror {
		return
	}
	if r.roster().BesideEtcd() {
		r.mirrored(errMirrorBesideEtcd)
		return
	}
	if r.view.Mirror != "" && !r.view.Auth.Enabled && r.view.Tree.GuardsKeys() {
		r.mirrored(errMirrorGuarded)
		return
	}
	r.mirroring = true
	q := wire.V2Request{Method: wire.V2Put, Path: machine.MirrorRecord, Val: *want}
	t := ownTicket(now, r.cfg.RequestTimeout, func(a Answer) { r.mirrored(a.outcome()) })
	r.proposeBody(t, r.leadTerm, wire.KindV2, q.Append(nil))
}

// mirrored takes the outcome of setMirror. The same refusal is reported once.
func (r *Replica) mirrored(err error) {
	r.mirroring = false
	text := ""
	if err != nil {
		text = err.Error()
	}
	if err == nil || text != r.mirrorRefused {
		r.event(&MirrorSet{Prefix: *r.cfg.Mirror, Err: err})
	}
	r.mirrorRefused = text
}
