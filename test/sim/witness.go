package sim

import (
	"time"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// witnessEvery is the time between two questions to a witness, as in package host.
const witnessEvery = time.Second

// hearWitnesses gives the replica the answers of the members that it reaches, and stores what it
// remembers. It repeats itself, and takes no random number. No fault of a run loses synced data of
// an ID that starts again, or begins a history. So each accusation is a false one.
func (m *member) hearWitnesses() error {
	m.later(witnessEvery, m.hearWitnesses)
	for _, x := range m.machine.View().Cluster.Members() {
		switch other := m.s.member(uint64(x.ID)); {
		case other == m || m.etcd():
		case !other.up || !m.s.net.connected(m, other):
			m.replica.NotHeard(x.ID)
		default:
			m.hear(new(other.replica.Witness()))
		}
	}
	m.remembered = m.replica.Witness().Others
	return nil
}

func (m *member) hear(w *cluster.Witness) {
	m.replica.Hear(w)
	if other := m.replica.OtherHistory(w.Own.Member); other != nil {
		fail("promises", "%v at %v takes %v for another history", m, m.machine.View().Position(), other)
	}
}
