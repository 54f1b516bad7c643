package host

import (
	"context"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
)

// warmStep is the number of records that a warming gives the applier at once.
const warmStep = 1000

// warmer belongs to the applier. It tells the keyspace the time, by which values leave the memory,
// and runs its scans for values on another goroutine. So no write waits for their reads.
type warmer struct {
	host   *Host
	ticks  *time.Timer
	of     *machine.Machine
	cancel context.CancelFunc // of the last scan
}

const warmerTick = mvcc.TickSeconds * time.Second

func newWarmer(h *Host) *warmer {
	return &warmer{host: h, ticks: time.NewTimer(clock.UntilNext(warmerTick)), cancel: func() {}}
}

func (w *warmer) stop() {
	w.ticks.Stop()
	w.cancel()
}

// tick is called when ticks has fired.
func (w *warmer) tick() {
	w.ticks.Reset(clock.UntilNext(warmerTick))
	w.host.machine().Tick()
}

// run starts a scan, if one is due. It ends the scan before.
func (w *warmer) run() {
	h := w.host
	m := h.machine()
	if m != w.of {
		w.cancel()
		w.of = m
		m.WakeWith(func() { h.applies.put(applyWork{call: func() {}}) })
	}
	if scan := m.TakeWarming(); scan != nil {
		w.cancel()
		ctx, cancel := context.WithCancel(h.life.ctx)
		w.cancel = cancel
		h.life.spawn(func() { w.scan(ctx, m, scan) })
	}
}

func (w *warmer) scan(ctx context.Context, m *machine.Machine, scan *mvcc.Warming) {
	h := w.host
	m.Engine().Prefetch(ctx, scan.Lo, scan.Hi, m.View().KV.Memory().Budget)
	for room := true; room && !scan.Done() && ctx.Err() == nil; {
		// After an error, the values stay on the disk, and a read of a damaged one reports it. A
		// member that failed here would do so at each start, and could not be healed.
		values, _ := scan.Read(m.View().KV, warmStep)
		if len(values) == 0 {
			continue
		}
		more := false
		if h.onApplier(ctx, func() {
			// After a failure, the machine may have half of an entry, which no view must show.
			more = m == h.machine() && h.Failed() == nil && m.Warm(values)
		}) != nil {
			return
		}
		room = more
	}
}
