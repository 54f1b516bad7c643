package sim

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/replica"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire"
)

// process runs one life of a member. Clients, faults and the network reach the member through it.
// There are two: simulated, and a whole host in live runs (hosted_test.go). No method waits.
type process interface {
	// start begins to run on the data that the member has opened.
	start(*wal.Recovered) error
	// pump does the work that the last calls have caused.
	pump() error
	// shutDown ends the process in good order.
	shutDown() error
	// dropFiles leaves the disk as a killed process leaves it.
	dropFiles()
	// ended tells that the life is over.
	ended()

	// Requests of clients and operators. If the outcome is unknown, they do not call done.
	submit(id auth.Identity, kind wire.Kind, body []byte, done func(machine.Result)) uint64
	read(done func(*machine.View))
	renew(lease int64, done func(ttl time.Duration))
	changeMember(c replica.MemberChange, done func(error))
	moveLeader(to cluster.ID) error
	finishUpgrade() error
	heal() error

	// From the network.
	deliver(*raftpb.Message) error
	receiveImage(img *image, message []byte, done func(ok bool)) error
	imageSent(to *member, ok bool) error
	unreachable(*member) error
	down(*member) error
}

// simulated is a process in which events take the place of the host's goroutines.
type simulated struct{ *member }

func (m simulated) dropFiles() { must(m.log.Close()) }

func (m simulated) ended() {}

func (m simulated) moveLeader(to cluster.ID) error {
	m.replica.MoveLeader(m.ticket(ignore), to)
	return m.pump()
}

func (m simulated) deliver(msg *raftpb.Message) error {
	m.replica.Receive(msg)
	return m.pump()
}

func (m simulated) imageSent(to *member, ok bool) error {
	m.replica.SnapshotSent(to.id.ID, ok)
	return m.pump()
}

func (m simulated) unreachable(to *member) error {
	m.replica.Unreachable(to.id.ID)
	return m.pump()
}

// down reports another member as down to the replica. The report may be false.
func (m simulated) down(stopped *member) error {
	m.replica.PeerDown(m.local(), stopped.id.ID)
	return m.pump()
}
