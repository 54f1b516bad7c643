package virtual_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// snapshotInstall is the moment at which a member has replaced its state by the leader's snapshot.
type snapshotInstall struct {
	member int
	at     time.Duration
}

// responseWay is more than a response needs from a member to its client, also through the proxy.
const responseWay = 100 * time.Millisecond

// installHandler is a log handler that calls a function for each installed snapshot.
type installHandler func()

func (installHandler) Enabled(_ context.Context, l slog.Level) bool { return l == slog.LevelInfo }
func (h installHandler) WithAttrs([]slog.Attr) slog.Handler         { return h }
func (h installHandler) WithGroup(string) slog.Handler              { return h }

func (h installHandler) Handle(_ context.Context, line slog.Record) error {
	if line.Message == "installed a snapshot" {
		h()
	}
	return nil
}

// recordingInstalls returns the features of the plan, with members that report their snapshots.
func (r *run) recordingInstalls() virtual.Features {
	f := r.Features
	f.Configure = func(m *virtual.Member, cfg *config.Config) {
		if r.Configure != nil {
			r.Configure(m, cfg)
		}
		if r.latePassword && r.faulty.Load() {
			withBitnamisPassword(cfg)
		}
		record := installHandler(func() {
			if !r.faulty.Load() { // while the cluster starts, the run has no history yet
				return
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			r.installs = append(r.installs, snapshotInstall{indexOf(r.c, m), r.now()})
		})
		cfg.Logger = slog.New(slog.NewMultiHandler(cfg.Logger.Handler(), record))
	}
	return f
}

// endedBySnapshot reports whether a write has timed out as a slow member installed a snapshot. Such
// a member keeps its clients, and cannot know whether the snapshot holds their waiting writes.
func (r *record) endedBySnapshot(o outcome, u user) bool {
	if o.what != write || !errors.Is(o.err, rpctypes.ErrTimeout) {
		return false
	}
	return slices.ContainsFunc(r.installs, func(i snapshotInstall) bool {
		isSlow := slices.ContainsFunc(r.episodes, func(e episode) bool {
			return e.kind == slowLog && e.victim == i.member && e.from <= i.at && i.at <= e.to
		})
		mayUse := u.route != routeOne || u.member == i.member
		return isSlow && mayUse && o.begin <= i.at && i.at <= o.end && o.end-i.at < responseWay
	})
}

func TestOnlyASnapshotOfTheSlowMemberExcusesAWrite(t *testing.T) {
	const s = time.Second
	slow := episode{fault: fault{kind: slowLog}, victim: 1, from: 10 * s, to: 30 * s}
	timedOut := outcome{what: write, begin: 14 * s, end: 17 * s, err: rpctypes.ErrTimeout}
	findings := func(o outcome, installs ...snapshotInstall) []finding {
		r := record{episodes: []episode{slow}, outcomes: []outcome{o}, installs: installs}
		return judgeOutcomes(plan{users: []user{{route: routeAll}, {route: routeOne}}}, r)
	}
	meanwhile := snapshotInstall{member: 1, at: 17 * s}
	require.Empty(t, findings(timedOut, meanwhile))

	require.Len(t, findings(timedOut), 1)
	require.Len(t, findings(timedOut, snapshotInstall{member: 0, at: 17 * s}), 1)
	require.Len(t, findings(timedOut, snapshotInstall{member: 1, at: 13 * s}), 1)
	require.Len(t, findings(timedOut, snapshotInstall{member: 1, at: 16 * s}), 1)
	require.Len(t, findings(timedOut, snapshotInstall{member: 1, at: 18 * s}), 1)
	failedRead, refused, atOtherMember := timedOut, timedOut, timedOut
	atOtherMember.user = 1
	require.Len(t, findings(atOtherMember, meanwhile), 1)
	failedRead.what, refused.err = read, rpctypes.ErrTooManyRequests
	require.Len(t, findings(failedRead, meanwhile), 1)
	require.Len(t, findings(refused, meanwhile), 1)
}
