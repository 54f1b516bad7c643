package sim

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/host"
	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/replica/poll"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/wire"
)

// hostedLink connects a host with the simulator's network. It implements host.Transport and
// host.Others.
type hostedLink struct {
	*hosted
	id     cluster.ID
	codecs map[uint64]*peer.Loopback // by receiver; the loop uses them
}

func (p *hostedLink) Send(all []*raftpb.Message) {
	if p.codecs == nil {
		p.codecs = map[uint64]*peer.Loopback{}
	}
	all = slices.Clone(all)
	var err error
	for i := 0; i < len(all) && err == nil; i++ {
		to := all[i].GetTo()
		if p.codecs[to] == nil {
			p.codecs[to] = peer.NewLoopback(p.id, cluster.ID(to))
		}
		all[i], err = p.codecs[to].Carry(all[i])
	}
	p.post(func() {
		must(err)
		p.m.send(all)
	})
}

func (p *hostedLink) SendSnapshot(
	msg *raftpb.Message, write host.Image, _ int64,
) {
	var b bytes.Buffer
	if err := write(p.ctx, &b, snapshot.Form{Stream: true}); err != nil {
		p.host.SnapshotSent(cluster.ID(msg.GetTo()), err)
		return
	}
	img := &image{msg.GetSnapshot().GetMetadata().GetIndex(), b.Bytes()}
	p.post(func() { p.m.sendImage(msg, img) })
}

func (p *hostedLink) SetPeers([]cluster.Member) {}

// Stop tells the checks that the member has no duties any more.
func (p *hostedLink) Stop() { p.post(func() { p.m.leadTerm, p.m.closed = 0, true }) }

func (p *hostedLink) Level(id cluster.ID) wire.Level {
	if is, _ := p.IsCairn(id); is {
		return wire.CurrentLevel
	}
	return 0
}

func (p *hostedLink) IsCairn(id cluster.ID) (is, known bool) {
	if !p.l.plan.etcd {
		return true, true
	}
	p.onDriver(func() { is = !p.l.member(uint64(id)).etcd() })
	return is, true
}

func (p *hostedLink) ActiveSince(id cluster.ID) (since time.Time, active bool) {
	p.onDriver(func() {
		var at time.Duration
		p.m.observePeers(p.l.w.now)
		at, active = p.m.active[id]
		since = p.l.began.Add(at)
	})
	return since, active
}

func (p *hostedLink) Etcd() (id cluster.ID, found bool) {
	p.onDriver(func() { id, found = p.m.Etcd() })
	return id, found
}

func (p *hostedLink) WithoutLimits() (id cluster.ID, silent, found bool) {
	p.onDriver(func() { id, silent, found = p.m.WithoutLimits() })
	return id, silent, found
}

// ask sends a question over the network to the member at a URL, and waits up to a second for the
// reply. serve runs on the driver.
func ask[T any](
	ctx context.Context, p *hosted, url string, serve func(to *member, reply func(T, error)),
) (none T, _ error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var result T
	var err error
	if !p.await(ctx, func(done func() error) {
		to := p.l.members[slices.IndexFunc(p.l.members, func(m *member) bool {
			return strings.HasPrefix(url, m.id.PeerURLs[0])
		})]
		reply := func(r T, e error) {
			result, err = r, e
			p.l.net.send(to, p.m, true, func() { _ = done() })
		}
		p.l.net.send(p.m, to, true, func() {
			if !to.closed {
				serve(to, reply)
			}
		})
	}) {
		return none, errNoAnswer
	}
	return result, err
}

func (p *hostedLink) Renew(
	ctx context.Context, url string, via wire.Forwarder, ids []int64,
) ([]int64, error) {
	return ask(ctx, p.hosted, url, func(to *member, reply func([]int64, error)) {
		other := to.process.(*hosted)
		renew := func(ctx context.Context, ids []int64) ([]int64, error) {
			return other.host.RenewForPeer(ctx, via, ids)
		}
		other.renewBy(renew, ids[0], reply) // each client has one lease
	})
}

func (p *hostedLink) TimeToLive(
	context.Context, string, int64, bool,
) (*pb.LeaseTimeToLiveResponse, error) {
	return nil, errors.ErrUnsupported // no client of the simulator asks for it
}

func (p *hostedLink) Promote(
	ctx context.Context, url string, id cluster.ID,
) ([]cluster.Member, error) {
	return ask(ctx, p.hosted, url, func(to *member, reply func([]cluster.Member, error)) {
		other := to.process.(*hosted)
		_ = other.spawn(func() {
			err := other.host.PromoteForPeer(other.ctx, id)
			other.post(func() { reply(nil, err) })
		})
	})
}

func (p *hostedLink) Version(ctx context.Context, url string) (server, _ string, err error) {
	server, err = ask(ctx, p.hosted, url, func(to *member, reply func(string, error)) {
		reply(to.reply(poll.Question{Kind: poll.AskVersion}).Version, nil)
	})
	return server, "", err
}

func (p *hostedLink) Digest(
	ctx context.Context, url string, _ cluster.ID, since, index uint64,
) (digest.Report, error) {
	return ask(ctx, p.hosted, url, func(to *member, reply func(digest.Report, error)) {
		reply(to.process.(*hosted).host.View().DigestReport(since, index))
	})
}

func (p *hostedLink) CatchUp(ctx context.Context, url string) error {
	_, err := ask(ctx, p.hosted, url, func(to *member, reply func(bool, error)) {
		other := to.process.(*hosted)
		_ = other.spawn(func() {
			err := other.host.Read(other.ctx)
			other.post(func() { reply(true, err) })
		})
	})
	return err
}

func (p *hostedLink) HashKV(
	ctx context.Context, url string, _ cluster.ID, rev int64, compacted *int64,
) (*pb.HashKVResponse, error) {
	return ask(ctx, p.hosted, url, func(to *member, reply func(*pb.HashKVResponse, error)) {
		other := to.process.(*hosted)
		_ = other.spawn(func() {
			h, err := other.host.HashAfter(other.ctx, rev, compacted)
			header := &pb.ResponseHeader{Revision: other.host.KV().Rev()}
			other.post(func() {
				reply(&pb.HashKVResponse{Header: header, Hash: h.Hash, HashRevision: h.Rev,
					CompactRevision: h.CompactRev}, err)
			})
		})
	})
}
