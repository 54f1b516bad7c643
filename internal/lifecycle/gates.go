package lifecycle

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/survey"
)

const (
	// clientsWaitWithin is how long clients wait for a member that has just started. After that
	// HTTP clients and cairn's client get the reason. Others wait on: see rpc.Server.Hold.
	clientsWaitWithin = 5 * time.Second
	// logReasonEvery is the time between two log lines about what a member waits for.
	logReasonEvery = 5 * time.Second
	// checkEvery is the time between two checks of a closed gate.
	checkEvery = time.Second
)

// gateList says when a member may serve. Each gate relies on those before it: the archive is
// compared with the history that the quorum has, and a cluster that was replaced creates no user.
func (m *Member) gateList() []gate {
	all := []gate{{survey.GateQuorum, m.awaitQuorum, m.missingForQuorum}}
	if m.Archive != nil {
		all = append(all, gate{survey.GateArchive, m.checkPromotion,
			func() string { return "reading in the archive whether a standby has taken over" }})
	}
	if m.Config.RootPassword != "" || m.Config.RootPasswordFile != "" {
		all = append(all, gate{survey.GateUsers, m.checkUsers,
			func() string { return "turning authentication on" }})
	}
	return all
}

// gate is one condition for serving clients.
type gate struct {
	name string
	// check returns nil to open the gate for good. After an error, it is called again.
	check func(context.Context) error
	// pending returns the reason while the first check runs.
	pending func() string
}

// Gates knows whether a member serves its clients yet. Any goroutine may ask it.
type Gates struct {
	all   []gate
	state atomic.Pointer[gateState]
	over  chan struct{} // closed when clients need not wait any longer
}

type gateState struct {
	open    int   // number of gates
	refusal error // of the next one
}

func newGates(all []gate) *Gates {
	g := &Gates{all: all, over: make(chan struct{})}
	g.state.Store(&gateState{})
	return g
}

// Closed returns the first gate that is closed. It is zero if the member serves.
func (g *Gates) Closed() survey.Gate {
	state := g.state.Load()
	if state.open == len(g.all) {
		return survey.Gate{}
	}
	next := g.all[state.open]
	if state.refusal != nil {
		return survey.Gate{Name: next.name, Reason: state.refusal.Error()}
	}
	return survey.Gate{Name: next.name, Reason: next.pending()}
}

// Reason returns why the member does not serve its clients yet, "" if it does.
func (g *Gates) Reason() string { return g.Closed().Reason }

// Ahead reports whether the member still has to pass a gate.
func (g *Gates) Ahead(name string) bool {
	return slices.ContainsFunc(g.all[g.state.Load().open:],
		func(closed gate) bool { return closed.name == name })
}

// WaitIsOver returns a channel that is closed when clients need not wait any longer: the member
// serves, or it takes too long.
func (g *Gates) WaitIsOver() <-chan struct{} { return g.over }

// pass opens the gates in their order. It returns ErrRemoved if the member departs meanwhile.
func (g *Gates) pass(ctx context.Context, departed <-chan struct{}, log *slog.Logger) error {
	endWait := sync.OnceFunc(func() { close(g.over) })
	defer endWait()
	defer time.AfterFunc(clientsWaitWithin, endWait).Stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error)
	go func() { done <- g.checkAll(ctx) }()
	tick := time.NewTicker(logReasonEvery)
	defer tick.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-departed:
			cancel()
			<-done
			return ErrRemoved
		case <-tick.C:
			closed := g.Closed()
			if closed.Name != "" {
				log.Warn("this member does not serve clients yet", "reason", closed.Reason,
					"gate", closed.Name)
			}
		}
	}
}

func (g *Gates) checkAll(ctx context.Context) error {
	for open := 0; open < len(g.all); {
		refusal := g.all[open].check(ctx)
		if ctx.Err() != nil { // a check that was cut short may take the store for down
			return ctx.Err()
		}
		if refusal == nil {
			open++
		}
		g.state.Store(&gateState{open, refusal})
		if refusal != nil && clock.Sleep(ctx, checkEvery) != nil {
			return ctx.Err()
		}
	}
	return nil
}
