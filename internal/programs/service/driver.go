package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/registry"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
)

// driver belongs to the goroutine of Run. Other goroutines reach it through its inbox.
type driver struct {
	Config
	instance  *rollout.Instance
	stopAsked <-chan struct{} // nil when the instance knows of it
	exit      *rollout.Exit

	ctx     context.Context // outlasts a stop, which needs the cluster
	cancel  context.CancelFunc
	inbox   chan func()
	workers sync.WaitGroup
	address atomic.Pointer[string]

	// These are nil until the cluster has answered.
	client  *client.Client
	entry   *registry.Entry
	records *records

	// session has the followers and the calls that belong to one history of the cluster.
	session    context.Context
	endSession context.CancelFunc
	origin     loss.Origin // of the last settings without a loss

	announced bool
	copy      copyKeeper

	stop       chan struct{}
	checks     <-chan error
	stopChecks func()
}

func newDriver(ctx context.Context, cfg Config) *driver {
	d := &driver{Config: cfg, stopAsked: ctx.Done(), inbox: make(chan func()),
		stopChecks: func() {}, endSession: func() {}}
	d.ctx, d.cancel = context.WithCancel(context.WithoutCancel(ctx))
	d.copy = copyKeeper{file: cfg.Copy, say: d.say}
	d.address.Store(new(""))
	if cfg.Listing != nil {
		_, address, _ := strings.Cut(cfg.Listing.Addr, "://")
		d.address.Store(new(cmp.Or(address, cfg.Listing.Addr)))
	}
	return d
}

func (d *driver) close() {
	d.stopChecks()
	d.cancel()
	d.workers.Wait()
}

// say is silent after close, which makes all calls fail that still run.
func (d *driver) say(format string, args ...any) {
	if d.ctx.Err() != nil {
		return
	}
	d.Say(*d.address.Load(), fmt.Sprintf(format, args...))
}

// post lets the goroutine of Run call a function.
func (d *driver) post(do func()) {
	select {
	case d.inbox <- do:
	case <-d.ctx.Done():
	}
}

func (d *driver) tell(e rollout.Event) { d.post(func() { d.step(e) }) }

// step tells of a stop first: a process manager may have sent its signal to the program, too.
func (d *driver) step(e rollout.Event) {
	select {
	case <-d.stopAsked:
		d.stopAsked = nil
		d.step(rollout.StopAsked{})
	default:
	}
	for _, action := range d.instance.Step(time.Now(), e) {
		d.carryOut(action)
	}
}

func (d *driver) carryOut(action rollout.Action) {
	switch a := action.(type) {
	case rollout.Start:
		d.startProgram(a.Settings)
	case rollout.Stop:
		d.stopChecks()
		close(d.stop)
	case rollout.Announce:
		d.announced = true
		d.announce()
	case rollout.Withdraw:
		d.announced = false
		d.withdraw()
	case rollout.Write:
		d.records.write(a)
	case rollout.Recall:
		session := d.session
		d.workers.Go(func() { d.recall(session, a) })
	case rollout.Confirm:
		d.endSession() // its next reading would still have the old origin
		d.origin = loss.Origin{}
		d.workers.Go(func() { d.post(d.beginSessionAgain) })
	case rollout.Save:
		d.copy.save(a.Copy)
	case rollout.Say:
		d.say("%s", a.Text)
	case rollout.Exit:
		d.exit = &a
	}
}

func (d *driver) startProgram(settings *rollout.Settings) {
	ctx, cancel := context.WithCancel(d.ctx)
	d.checks = Check(d.check).repeat(ctx, cmp.Or(d.CheckPause, defaultCheckPause))
	d.stopChecks = func() {
		cancel()
		d.checks = nil
	}
	if d.Program == nil {
		return
	}

	stop := make(chan struct{})
	d.stop = stop
	d.workers.Go(func() {
		result := d.Program(settings, stop, func() { d.tell(rollout.ProgramLeaving{}) })
		d.post(func() {
			d.stopChecks()
			if result.Killed && d.stopAsked != nil { // after a stop, it is the command's result
				d.say("the old program has ended: %s", result.Failure)
			}
			d.step(rollout.ProgramEnded{Failure: result.Failure, Crashed: result.Crashed,
				NotStarted: result.NotStarted})
		})
	})
}

// check asks this machine until the cluster has shown which of its addresses callers get.
func (d *driver) check(ctx context.Context) error {
	if d.Listing == nil {
		return nil
	}
	address := *d.address.Load()
	host, port, _ := net.SplitHostPort(address)
	if listen, _ := netip.ParseAddr(host); host == "" || listen.IsUnspecified() {
		address = net.JoinHostPort("localhost", port)
	}
	check, err := d.Listing.Check(address)
	if err != nil {
		return err
	}
	return check(ctx)
}

// announce is called again when the cluster has answered for the first time.
func (d *driver) announce() {
	if d.announced && d.entry != nil {
		d.entry.Announce(func(err error) {
			d.tell(rollout.Registered{Err: err, Drained: errors.Is(err, registry.ErrDrained)})
		})
	}
}

func (d *driver) withdraw() {
	entry := d.entry
	d.workers.Go(func() {
		var err error
		if entry != nil {
			err = entry.Withdraw()
		}
		d.tell(rollout.Withdrawn{Err: err})
	})
}
