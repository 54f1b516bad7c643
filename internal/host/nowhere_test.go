package host

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// nowhere is the transport of a member without others.
type nowhere struct{}

func (nowhere) Send([]*raftpb.Message) {}

func (nowhere) SendSnapshot(*raftpb.Message, Image, int64) {}

func (nowhere) SetPeers([]cluster.Member) {}

func (nowhere) Etcd() (id cluster.ID, found bool) { return 0, false }

func (nowhere) IsCairn(cluster.ID) (is, known bool) { return true, true }

func (nowhere) Level(cluster.ID) wire.Level { return wire.CurrentLevel }

func (nowhere) WithoutLimits() (id cluster.ID, silent, found bool) {
	return 0, false, false
}

func (nowhere) ActiveSince(cluster.ID) (since time.Time, connected bool) {
	return time.Time{}, false
}

func (nowhere) Stop() {}
