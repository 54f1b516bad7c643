package survey

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/wire"
)

// Health is a member's verdict on itself.
type Health struct {
	// Cause is why the member cannot serve, as a label of its metrics. It is empty if it can.
	Cause string `json:"cause,omitempty"`
	// Reason is the cause for people. A later release may have causes that this one does not know.
	Reason string `json:"reason,omitempty"`
	// Slow is set if its disk is steadily slower than those of a quorum.
	Slow bool `json:"slow,omitempty"`
}

// HealthOf returns a verdict as a report has it.
func HealthOf(v wire.Verdict) *Health {
	h := &Health{Slow: v.Slow}
	if v.Sick() {
		h.Cause, h.Reason = v.Cause.String(), v.Cause.Text()
	}
	return h
}

// Is reports whether the verdict has this cause. h may be nil.
func (h *Health) Is(c wire.Cause) bool { return h != nil && h.Cause == c.String() }

// Slow reports whether the member serves, but says that its disk is slower than the others.
func (r *Report) Slow() bool { return r.Health != nil && r.Health.Slow }

const syncHangs = 3 // seconds

// DiskHangs also covers what no comparison can show: an only voter, or a hang of all disks.
func (r *Report) DiskHangs() bool {
	return r.Health.Is(wire.CauseLateLog) || r.Sync.Waiting > syncHangs
}

// Leaderless reports whether the member knows no leader, or does not reach the one that it knows.
func (r *Report) Leaderless() bool { return r.Leader == "" || r.Health.Is(wire.CauseNoQuorum) }

const promotedTrouble = "a standby was promoted"

// Trouble is Outage, or else why a member that works needs its operator.
func (v Visit) Trouble() string {
	outage, r := v.Outage(), v.Report
	switch {
	case outage != "" || r == nil:
	case r.Archive.HasRival():
		return promotedTrouble
	case len(r.SecondClusters) > 0:
		return "second cluster at " + strings.Join(r.SecondClusters, ", ")
	case r.Archive != nil && r.Archive.Missing:
		return "the archive is missing"
	}
	return outage
}

// Outage says in a few words why a member does not work, or "".
func (v Visit) Outage() string {
	switch r := v.Report; {
	case r == nil:
		return Reason(v.Err)
	case r.DiskFull:
		return "disk full"
	case r.DatabaseFull:
		return "database full"
	case r.Failure != "":
		return r.Failure
	case len(r.Alarms) > 0:
		return "alarm " + strings.Join(r.Alarms, ", ")
	case r.Archive.Replaced():
		return promotedTrouble
	case len(r.Awaited) > 0:
		return "older copy: waits for all voters"
	case r.Leader == "" && slices.ContainsFunc(r.Peers, func(p Peer) bool {
		return p.OtherHistory != ""
	}):
		return "another history: holds " + r.Holds
	case r.Leaderless():
		return "no leader"
	case r.Gate.HoldsBack():
		return "waits at the gate " + r.Gate.Name
	case r.DiskHangs():
		return wire.CauseLateLog.Text()
	case r.Health != nil:
		return r.Health.Reason
	case r.Gate.Name != "":
		return r.Gate.Reason
	}
	return ""
}

// Reason is the error of a visit without the endpoint, which the reader knows.
func Reason(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "no answer in time"
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "dial" {
		err = e.Err
	}
	text := strings.TrimPrefix(fmt.Sprint(err), "connect: ")
	return strings.TrimPrefix(text, "tls: failed to verify certificate: ")
}
