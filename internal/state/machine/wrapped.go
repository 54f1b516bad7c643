package machine

import "github.com/cairn-kv/cairn/internal/wire"

// besideEtcdKey is the key of the Range that records that an etcd is a member.
const besideEtcdKey = ownKeys + "etcd"

// BesideEtcd returns the body of a KindRange command. After it, each CORRUPT alarm stops the writes
// of all members, as it does on an etcd. StartRequests ends that.
func BesideEtcd() []byte { return wire.AppendString(nil, 1, besideEtcdKey) }

func (m *Machine) noteEtcd([]byte) { m.requests.NoteEtcd(m.batch) }

// ReceivedFromEtcd is for a database that an etcd has sent. That etcd has ignored BesideEtcd, which
// the cairns have applied.
func (m *Machine) ReceivedFromEtcd() error {
	b := m.eng.NewBatch()
	m.requests.NoteEtcd(b)
	m.history = m.history.WithEtcd()
	storeHistory(b, m.history)
	if err := m.eng.Commit(b); err != nil {
		return err
	}
	m.publish()
	return m.eng.Flush()
}
