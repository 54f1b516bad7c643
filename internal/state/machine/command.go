package machine

import (
	"encoding/json"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/membershippb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/endings"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// command executes one command. If the command is refused, the reason is in r.Err. The returned
// error means that the engine has failed.
func (m *Machine) command(c *wire.Command, r *Result, eff *Effects) (err error) {
	if needsAdmin(c.Kind) {
		if r.Err = m.auth.View().Admin(identity(c)); r.Err != nil {
			return nil
		}
	}
	if r.Err = m.refusedByAlarm(c); r.Err != nil {
		return nil
	}
	if m.authCommand(c, r, eff) {
		return nil
	}
	switch c.Kind {
	case wire.KindPut:
		p, ok := wire.ParsePut(c.Body)
		if !ok || len(p.Key) == 0 {
			r.Err = wire.Malformed()
			return nil
		}
		if m.auth.Enabled() {
			if r.Err = m.auth.View().Allow(identity(c),
				PutNeeds(nil, &p, m.peekLeases())...); r.Err != nil {
				return nil
			}
		}
		if r.Err = m.checkPut(&p); r.Err == nil {
			r.Err = checkPutQuota(m.kv.Peek(), m.limits.View(), &p)
		}
		if r.Err == nil {
			r.Prev, err = m.put(&p)
		}
		return err
	case wire.KindDeleteRange:
		d, ok := wire.ParseDelete(c.Body)
		if !ok {
			r.Err = wire.Malformed()
			return nil
		}
		if m.auth.Enabled() {
			if r.Err = m.auth.View().Allow(identity(c), DeleteNeeds(nil, &d)...); r.Err != nil {
				return nil
			}
		}
		before := m.kv.Rev()
		if r.Err = m.mayDelete(&d); r.Err == nil {
			r.Deleted, r.PrevKVs, err = m.deleteRange(&d)
		}
		if d.Mark != nil && err == nil {
			m.noteMark(c, d.Mark, before)
		}
		return err
	case wire.KindTxn:
		t, ok := wire.ParseTxn(c.Body)
		if !ok {
			r.Err = wire.Malformed()
			return nil
		}
		if m.auth.Enabled() {
			if r.Err = m.auth.View().Allow(identity(c),
				TxnNeeds(nil, t, m.peekLeases())...); r.Err != nil {
				return nil
			}
		}
		if t.ReadsHistory() {
			// The txn may need a record that is still in the open batch, which reads do not see.
			if err := m.commitBatch(); err != nil {
				return err
			}
			m.batch = m.eng.NewBatch()
		}
		before := m.kv.Rev()
		if r.Txn, r.Err, err = m.txn(t); err != nil {
			return err
		}
		if t.Mark != nil {
			m.noteMark(c, t.Mark, before)
		}
	case wire.KindCompaction:
		var q pb.CompactionRequest
		if r.Err = unmarshal(c, &q); r.Err == nil {
			r.Err = m.kv.Compact(m.batch, q.Revision)
		}
		if r.Err == nil {
			m.ops.checks.Ranges++ // etcd reads the revision of its response by a range
		}
		r.CompactRev = m.kv.CompactRev()
	case wire.KindLeaseGrant:
		var q pb.LeaseGrantRequest
		if r.Err = unmarshal(c, &q); r.Err == nil {
			r.Lease, r.Err = m.leaseGrant(&q, eff)
		}
	case wire.KindLeaseRevoke:
		var q pb.LeaseRevokeRequest
		if r.Err = unmarshal(c, &q); r.Err != nil {
			return nil
		}
		if m.auth.Enabled() {
			if r.Err = m.auth.View().Allow(identity(c), LeaseNeeds(nil, m.peekLeases(), q.ID,
				true)...); r.Err != nil {
				return nil
			}
		}
		r.Err = m.leaseRevoke(q.ID, eff)
	case wire.KindLeaseCheckpoint:
		var q pb.LeaseCheckpointRequest
		if r.Err = unmarshal(c, &q); r.Err == nil {
			m.leaseCheckpoint(&q, eff)
		}
	case wire.KindAlarm:
		var q pb.AlarmRequest
		if r.Err = unmarshal(c, &q); r.Err == nil {
			r.Alarms, r.Err = m.alarm(&q)
		}
	case wire.KindV2:
		return m.v2Command(c, r, eff)
	case wire.KindMemberAttrSet:
		var q membershippb.ClusterMemberAttrSetRequest
		if r.Err = unmarshal(c, &q); r.Err == nil {
			a := q.GetMemberAttributes()
			r.Err = m.setAttributes(cluster.ID(q.GetMember_ID()), a.GetName(), a.GetClientUrls(),
				wire.CountsInV2(c.Body))
		}
	case wire.KindClusterVersionSet:
		var q membershippb.ClusterVersionSetRequest
		if r.Err = unmarshal(c, &q); r.Err == nil {
			before := m.config.View().Version()
			m.setVersion(q.GetVer(), wire.CountsInV2(c.Body))
			if wire.CompareVersions(q.GetVer(), before) >= 0 {
				r.Err = m.endRise()
			}
		}
	case wire.KindDowngradeInfoSet:
		var q membershippb.DowngradeInfoSetRequest
		if r.Err = unmarshal(c, &q); r.Err == nil {
			d := Downgrade{RiseTo: q.GetVer()} // an etcd names no version when a downgrade ends
			if q.GetEnabled() {
				d = Downgrade{TargetVersion: q.GetVer(), Enabled: true}
			}
			r.Err = m.setDowngrade(d)
		}
	case wire.KindRange:
		return m.rangeCommand(c.Body)
	case wire.KindDowngradeVersionTest: // no effect, as in etcd
	}
	return nil
}

// endRise ends the request to raise the version of the cluster, if there is one.
func (m *Machine) endRise() error {
	if m.downgrade.RiseTo == "" {
		return nil
	}
	return m.setDowngrade(Downgrade{})
}

func unmarshal(c *wire.Command, m proto.Message) error {
	if proto.Unmarshal(c.Body, m) != nil {
		return wire.Malformed()
	}
	return nil
}

// checkPut returns an error if the put is not valid in the present state (v3-grpc.md section 9).
func (m *Machine) checkPut(p *wire.PutRequest) error {
	if err := m.mayPut(p.Key); err != nil {
		return err
	}
	if p.Lease != 0 {
		if _, ok := m.leases.Get(p.Lease); !ok {
			return wire.ErrLeaseNotFound
		}
	}
	if (p.IgnoreValue || p.IgnoreLease) && m.kv.Get(p.Key) == "" {
		m.ops.checks.Ranges++
		return wire.ErrKeyNotFound
	}
	return nil
}

// put writes the record. checkPut must have accepted the put. It returns the previous record if the
// put asks for it. An error means that the engine has failed.
func (m *Machine) put(p *wire.PutRequest) (prevKV wire.KV, err error) {
	if p.PrevKV {
		res, err := m.read(&wire.RangeRequest{Key: p.Key})
		if err != nil {
			return "", err
		}
		if len(res.KVs) > 0 {
			prevKV = res.KVs[0]
		}
	}
	value, id := p.Value, p.Lease
	if p.IgnoreValue {
		kv, err := m.kv.Peek().Load(m.kv.Get(p.Key))
		if err != nil {
			return "", err
		}
		value = wire.StringBytes(kv.Fields().Value)
	}
	if p.IgnoreLease {
		id = m.kv.Get(p.Key).LeaseID()
	}
	m.kv.Put(m.batch, p.Key, value, id)
	m.ops.changes.countPrevious(p)
	m.ops.changes.Puts++
	m.ops.changes.PutBytes += len(p.Key) + len(value)
	return prevKV, nil
}

func (m *Machine) deleteRange(d *wire.DeleteRequest) (n int64, prevs *mvcc.Result, err error) {
	m.ops.changes.Deletes++
	if d.PrevKV {
		m.ops.changes.Ranges++
		if prevs, err = m.read(&wire.RangeRequest{Key: d.Key, End: d.End}); err != nil {
			return 0, nil, err
		}
	}
	return m.endKeys(wire.ParseRange(d.Key, d.End), endings.Deleted), prevs, nil
}

func (m *Machine) leaseGrant(q *pb.LeaseGrantRequest, eff *Effects) (lease.Lease, error) {
	if q.TTL > lease.MaxTTL {
		return lease.Lease{}, wire.ErrLeaseTTLTooLarge
	}
	if q.ID == 0 {
		return lease.Lease{}, wire.ErrLeaseNotFound
	}
	if _, ok := m.leases.Get(q.ID); ok {
		return lease.Lease{}, wire.ErrLeaseExist
	}
	l := lease.Lease{ID: q.ID, TTL: max(q.TTL, m.cfg.MinLeaseTTLSeconds)}
	m.leases.Put(m.batch, l)
	eff.Leases = append(eff.Leases, LeaseEvent{l, LeaseGranted})
	return l, nil
}

// leaseRevoke ends a lease and deletes its keys in ascending order, all at one revision.
func (m *Machine) leaseRevoke(id int64, eff *Effects) error {
	l, ok := m.leases.Get(id)
	if !ok {
		return wire.ErrLeaseNotFound
	}
	before := m.kv.Peek().Keys()
	m.kv.DeleteKeys(m.batch, m.peekLeases().AllKeys(id))
	if n := before - m.kv.Peek().Keys(); n > 0 {
		m.ops.changes.Deletes += n
		m.ended = endings.LeaseEnded
	}
	m.leases.Delete(m.batch, id)
	eff.Leases = append(eff.Leases, LeaseEvent{l, LeaseRevoked})
	return nil
}

// leaseCheckpoint stores how much time leases have left. A remaining time of 0 means that the lease
// was renewed. It ignores leases that do not exist.
func (m *Machine) leaseCheckpoint(q *pb.LeaseCheckpointRequest, eff *Effects) {
	for _, c := range q.Checkpoints {
		l, ok := m.leases.Get(c.GetID())
		if !ok {
			continue
		}
		left, what := max(0, min(c.GetRemaining_TTL(), l.TTL)), LeaseCheckpointed
		if left == 0 {
			what = LeaseRenewed
		}
		if left != l.RemainingSeconds {
			l.RemainingSeconds = left
			m.leases.Put(m.batch, l)
		}
		eff.Leases = append(eff.Leases, LeaseEvent{l, what})
	}
}

// followVersion sets the schema version of the database to the cluster version v. The schemas
// differ in one point: before 3.6 the database does not name its version. A version before 3.5
// means that the members have not agreed on one yet.
func (m *Machine) followVersion(v string) {
	switch {
	case wire.CompareVersions(v, newestStorage) >= 0:
		m.setStorage(newestStorage)
	case wire.CompareVersions(v, "3.6.0") >= 0:
		m.setStorage(wire.MinorVersion(v))
	case wire.CompareVersions(v, "3.5.0") >= 0:
		m.storage = ""
		m.batch.Delete(engine.Meta, metaStorageVersion)
	}
}

func (m *Machine) setStorage(v string) {
	m.storage = v
	m.batch.Set(engine.Meta, metaStorageVersion, []byte(v))
}

func (m *Machine) setDowngrade(d Downgrade) error {
	b, err := json.Marshal(d)
	if err != nil {
		return err
	}
	m.downgrade = d
	m.batch.Set(engine.Cluster, clusterDowngrade, b)
	return nil
}
