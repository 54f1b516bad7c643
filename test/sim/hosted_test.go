package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"syscall"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// hosted is the process of a live run: a whole host. Only the driver uses m.
type hosted struct {
	l    *live
	m    *member
	host *host.Host
	slow *vfstest.Faults // makes syncs of the log take time
	// ctx ends with the life. The host then stops aside, and nothing of it reaches the run.
	ctx    context.Context
	cancel context.CancelFunc
}

func (l *live) newHosted(m *member) process {
	p := &hosted{l: l, m: m, slow: vfstest.NewFaults(m.disk, 0)}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	m.fs.FS = p.slow
	return p
}

// await runs f on the driver, and waits until done is called or the life ends. It reports whether
// done was called. Goroutines of the host use it.
func (p *hosted) await(ctx context.Context, f func(done func() error)) bool {
	over := make(chan struct{})
	call := func() {
		if p.ctx.Err() == nil {
			f(func() error { close(over); return nil })
		}
	}
	select {
	case p.l.calls <- call:
	case <-p.ctx.Done():
	}
	select {
	case <-over:
		return true
	case <-p.ctx.Done():
	case <-ctx.Done():
	}
	return false
}

// onDriver runs f on the driver and waits for it.
func (p *hosted) onDriver(f func()) {
	p.await(p.ctx, func(done func() error) { f(); _ = done() })
}

// post runs f as an event. By then the checks know all entries that any host has applied.
func (p *hosted) post(f func()) {
	p.onDriver(func() { p.m.later(0, func() error { f(); return nil }) })
}

// spawn runs a call of the host that may wait.
func (p *hosted) spawn(f func()) error {
	p.l.running.Go(f)
	synctest.Wait()
	return nil
}

func (p *hosted) start(rec *wal.Recovered) error {
	m, c := p.m, p.m.config(rec)
	link := &hostedLink{hosted: p, id: c.ID}
	c.FlushBytes = c.FlushEvery.Milliseconds() // clients write some bytes in a millisecond
	c.QuotaBytes = 0
	_, err := host.Start(host.Config{
		MemberID: c.ID, ClusterID: clusterID, Settings: c.Settings,
		DataDir: dataDir, FS: m.fs, Machine: m.machine, Log: m.log, Recovered: rec,
		Logger:  slog.New(slog.DiscardHandler),
		Metrics: host.NewMetrics(prometheus.NewRegistry()),
		Connect: func(*host.Host) host.Transport { return link },
		Others:  link, Stores: m.databases, Probe: probe{p, rec}, Sabotage: p.l.defect,
	})
	return err
}

func (p *hosted) pump() error { return nil }

func (p *hosted) shutDown() error {
	p.m.stopping = true
	p.m.later(maxSettle, func() error { fail("stop", "%v does not stop", p.m); return nil })
	return p.spawn(func() {
		err := p.host.Stop()
		p.post(func() {
			p.m.w.note("%v has stopped: %v", p.m, err)
			injected := errors.Is(err, syscall.EIO) || errors.Is(err, syscall.ENOSPC)
			if err != nil && !injected && p.host.Failed() == nil {
				fail("stop", "%v stops with an error that no fault explains: %v", p.m, err)
			}
			p.m.restartSoon()
		})
	})
}

func (p *hosted) dropFiles() { p.m.disk = p.m.disk.Crash(0, vfstest.Loss{KeepPercent: 100}) }

func (p *hosted) ended() {
	p.cancel()
	if !p.m.stopping { // a second Stop would wait for a mutex, and that stops virtual time
		_ = p.spawn(func() { _ = p.host.Stop() })
	}
}

func (p *hosted) submit(
	who auth.Identity, kind wire.Kind, body []byte, done func(machine.Result),
) uint64 {
	synctest.Wait()
	id := p.m.shared.NextID() + 1 // nothing else runs, so the command gets the next ID
	_ = p.spawn(func() {
		pending, err := p.host.Submit(p.ctx, machine.Request{Kind: kind, Body: body, Identity: who})
		if err != nil {
			p.onDriver(func() { p.m.refuse(err, done) })
			return
		}
		if r, _ := pending.Wait(); r.ID != 0 && done != nil {
			p.post(func() {
				if r.ID != id {
					fail("member", "%v answers command %x with the result of %x", p.m, id, r.ID)
				}
				done(r)
			})
		}
	})
	return id
}

func (p *hosted) read(done func(*machine.View)) {
	_ = p.spawn(func() {
		if p.host.Read(p.ctx) == nil {
			v := p.host.View()
			p.post(func() { done(v) })
		}
	})
}

func (p *hosted) renew(lease int64, done func(time.Duration)) {
	renew := func(ctx context.Context, ids []int64) ([]int64, error) {
		if seconds, ok := p.host.RenewAtOnce(lease); ok {
			return []int64{seconds}, nil
		}
		return p.host.Renew(ctx, ids)
	}
	p.renewBy(renew, lease, func(seconds []int64, err error) {
		if err == nil && seconds[0] != wire.LeaseEnding {
			done(time.Duration(seconds[0]) * time.Second)
		}
	})
}

// renewBy calls a method of the host that renews a lease, and tells the checks.
func (p *hosted) renewBy(
	renew func(context.Context, []int64) ([]int64, error), lease int64, done func([]int64, error),
) {
	p.m.renewing[lease]++
	_ = p.spawn(func() {
		seconds, err := renew(p.ctx, []int64{lease})
		p.post(func() {
			p.m.renewing[lease]--
			p.m.renewedLocally(lease)
			done(seconds, err)
		})
	})
}

func (p *hosted) changeMember(c replica.MemberChange, done func(error)) {
	x := c.Member
	change := func() error { return p.host.UpdateMember(p.ctx, x.ID, x.PeerURLs) }
	switch {
	case c.Promote:
		change = func() error { return p.host.PromoteMember(p.ctx, x.ID) }
	case c.Type == raftpb.ConfChangeRemoveNode:
		change = func() error { return p.host.RemoveMember(p.ctx, x.ID) }
	case c.Type != raftpb.ConfChangeUpdateNode:
		// The host chooses the ID of a new member.
		p.l.member(uint64(x.ID)).id.ID = host.NewMemberID(x.PeerURLs)
		as := cluster.Voter
		if x.IsLearner {
			as = cluster.Learner
		}
		change = func() error { _, err := p.host.AddMember(p.ctx, x.PeerURLs, as); return err }
	}
	_ = p.spawn(func() {
		err := change()
		p.post(func() { done(err) })
	})
}

func (p *hosted) moveLeader(to cluster.ID) error {
	return p.spawn(func() { _ = p.host.MoveLeader(p.ctx, to) })
}

func (p *hosted) finishUpgrade() error {
	return p.spawn(func() { _ = p.host.FinishUpgrade(p.ctx) })
}

func (p *hosted) heal() error {
	p.m.healing = true
	fetch := func(ctx context.Context, url string) (uint64, io.ReadCloser, error) {
		img, err := ask(ctx, p, url, func(to *member, reply func(*image, error)) {
			to.process.(*hosted).serveImage(reply)
		})
		if err != nil {
			return 0, nil, err
		}
		return img.index, io.NopCloser(bytes.NewReader(img.file)), nil
	}
	return p.spawn(func() {
		err := p.host.Heal(p.ctx, fetch)
		p.post(func() { p.m.healed(err) })
	})
}

// serveImage asks the host for its database, for a member that heals.
func (p *hosted) serveImage(reply func(*image, error)) {
	wasSpoilt := p.m.isSpoilt()
	_ = p.spawn(func() {
		var index uint64
		var b bytes.Buffer
		err := p.host.WriteImage(p.ctx, func(i uint64) { index = i }, &b, true)
		p.post(func() {
			// No rule keeps a wrong database from being sent before it is found out.
			if err == nil && (wasSpoilt || p.m.isSpoilt()) {
				err = errNoImage
			}
			reply(&image{index, b.Bytes()}, err)
		})
	})
}

func (p *hosted) deliver(msg *raftpb.Message) error {
	inbox := host.NewInbox(p.host)
	_ = inbox.Add(p.ctx, msg) // it does not wait: the rounds have emptied the inbox
	// Each message has a reader of its own, so none needs a successor.
	p.l.running.Go(func() { inbox.Work(msg.GetType() == raftpb.MsgApp, func() {}) })
	return nil
}

func (p *hosted) receiveImage(img *image, message []byte, done func(ok bool)) error {
	msg := &raftpb.Message{}
	must(proto.Unmarshal(message, msg))
	return p.spawn(func() {
		err := p.host.ProcessSnapshot(p.ctx, msg, bytes.NewReader(img.file))
		p.post(func() { done(err == nil) })
	})
}

func (p *hosted) imageSent(to *member, ok bool) error {
	var err error
	if !ok {
		err = errNoAnswer
	}
	p.host.SnapshotSent(to.id.ID, err)
	return nil
}

func (p *hosted) unreachable(to *member) error { p.host.Unreachable(to.id.ID); return nil }

func (p *hosted) down(other *member) error { p.host.Down(other.id.ID); return nil }

// probe brings what a host does to the checks. It implements host.Probe.
type probe struct {
	*hosted
	recovered *wal.Recovered
}

func (p probe) Started(h *host.Host, shared *replica.Shared) {
	m, rec := p.m, p.recovered
	p.host, m.shared, m.hub, m.paths = h, shared, h.Hub(), h.Paths()
	for _, e := range rec.Entries {
		if e.GetIndex() <= rec.HardState.GetCommit() {
			m.truth().learn(m, []*raftpb.Entry{e})
		}
	}
	m.truth().restored(m)
	m.started(rec)
	p.slow.Sleep(func(time.Duration) { p.await(p.ctx, m.afterDisk) })
	p.slow.Add(vfstest.Rule{Op: vfstest.OpSync, Path: "wal", Delay: 1})
}

func (p probe) Decided(e replica.Event) {
	p.post(func() {
		p.m.observe(e)
		if e, ok := e.(*replica.WritingEnded); ok {
			p.m.restartAfter(e.Err)
		}
	})
}

func (p probe) Applied(entries []*raftpb.Entry, eff *machine.Effects) {
	p.await(p.ctx, func(done func() error) {
		m := p.m
		m.checkEffects(entries, eff)
		open := maps.Clone(m.open)
		m.leaseEffects(eff.Leases)
		m.onMachine(m.applyTime(), func() error {
			m.open = open
			m.leaseEffects(eff.Leases) // the replica counts from now
			m.notify(m.machine.View(), len(eff.Conf) > 0)
			return done()
		})
	})
}

func (p probe) Replaced(mc *machine.Machine) {
	p.onDriver(func() {
		p.l.rep.Snapshots++
		p.m.replaced(mc)
	})
	p.post(func() { p.m.notify(mc.View(), true) })
}
