package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/survey"
)

// Parts are those of a member that has opened its data.
type Parts struct {
	Host      *host.Host
	Peers     *peer.Transport
	Passwords *password.Checker
	// Report returns the whole report of the member, and ArchiveReport the part of its shipper.
	Report        func() *survey.Report
	ArchiveReport func() *survey.Archive
	// ReadPromotion is archive.Shipper.ReadPromotionAtStart.
	ReadPromotion func(context.Context) error
}

// Member is the life of a member from the start of its host on.
type Member struct {
	*Process
	Parts
	Gates *Gates

	start          *Start
	archiveAllows  atomic.Bool // the opposite of survey.Archive.Waits
	archiveLead    atomic.Pointer[survey.ArchiveLead]
	move           atomic.Pointer[survey.Move]
	spares         toldReadiness
	knownSpares    knownSpares
	callers        callerList
	secondClusters callerList // the callers whose claims do not count
	removedServing callerList // survey.Report.RemovedServing
	dropped        atomic.Pointer[[]string]
	hearing        chan struct{} // holds a value while the member judges the claim of a peer
}

// NewMember returns a member whose gates are closed.
func (p *Process) NewMember(start *Start, parts Parts) *Member {
	m := &Member{Process: p, Parts: parts, start: start, hearing: make(chan struct{}, 1)}
	m.Gates = newGates(m.gateList())
	return m
}

// Watch starts the work in the background, which needs no quorum. The peer port must be served.
func (m *Member) Watch(ctx context.Context) (stop func()) {
	autopilot := m.autopilotReport()
	if autopilot != nil && autopilot.OutgrownList {
		m.Log.Warn("the cluster has outgrown --initial-cluster, so a lost disk could bootstrap a " +
			"second one: list all voters, or set --initial-cluster-state=existing")
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { m.watchAddress(ctx) })
	running.Go(func() { m.watchArchiveLead(ctx) })
	running.Go(func() { m.hearPeers(ctx) })
	if m.Config.Autopilot.Enabled {
		running.Go(func() { m.callOutsiders(ctx) })
		running.Go(func() { m.askCallers(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// AwaitGates returns when the member may serve clients, or with the reason why it never will.
func (m *Member) AwaitGates(ctx context.Context) error {
	err := m.Gates.pass(ctx, m.Host.Departed(), m.Log)
	if err == nil {
		return nil
	}
	m.SaveRemoval()
	if errors.Is(err, ErrRemoved) {
		err = m.removal()
	}
	return cmp.Or(m.Host.DataLoss(), err)
}

// Describe adds the state of the life cycle to a report.
func (m *Member) Describe(r *survey.Report) {
	r.Archive, r.Autopilot, r.Move = m.archiveReport(), m.autopilotReport(), m.openMove()
	r.Gate, r.SecondClusters = m.Gates.Closed(), m.secondClusters.recent()
	r.RemovedServing = m.removedServing.recent()
	hasPassword := m.Config.RootPassword != "" || m.Config.RootPasswordFile != ""
	r.UnusedPassword = hasPassword && r.Gate.Name == "" && !m.Host.View().Auth.Enabled
	lead := m.archiveLead.Load()
	if lead != nil {
		r.ArchiveLead = *lead
	}
}

// WaitsAt returns the gate that other processes are told, or "" if its cluster runs. For them, a
// quorum that the member has lost again is as good as none.
func (m *Member) WaitsAt() string {
	closed := m.Gates.Closed().Name
	if closed == "" && m.checkConnections() != nil {
		return survey.GateQuorum
	}
	return closed
}
