package machine

import (
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// recordDigest notes the digest of the state after the last applied entry.
func (m *Machine) recordDigest() {
	m.digests.Add(m.applied, m.digest())
	m.writes.Add(m.applied, m.kv.Rev(), m.kv.CompactRev(), digest.Sum(m.kv.Written()))
}

func (m *Machine) digest() digest.Sum {
	return m.tree.Digest() + m.leases.Digest() + m.auth.Digest() + m.limits.Digest()
}

// Digest returns the checksum of the v2 keyspace, the leases, the users and the limits after a log
// entry. The error is ErrFutureRev if the entry is not applied yet, and ErrCompacted if it is too
// old.
func (v *View) Digest(index uint64) (uint32, error) {
	if index > v.Applied {
		return 0, wire.ErrFutureRev
	}
	sum, ok := v.digests.At(index)
	if !ok {
		return 0, wire.ErrCompacted
	}
	return sum.Short(), nil
}

// DigestReport is Digest together with the checksum of the v3 keys. That covers the writes behind
// the entry since, or behind the first later one that the member remembers.
func (v *View) DigestReport(since, index uint64) (digest.Report, error) {
	tables, err := v.Digest(index)
	if err != nil {
		return digest.Report{}, err
	}
	keyspace, from, ok := v.writes.Between(since, index)
	if !ok {
		return digest.Report{}, wire.ErrCompacted
	}
	return digest.Report{Tables: tables, Keyspace: keyspace, Since: from}, nil
}
