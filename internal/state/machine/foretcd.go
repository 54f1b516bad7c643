package machine

import (
	"fmt"
	"maps"

	"go.etcd.io/etcd/api/v3/membershippb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/v2store"
)

// ForEtcd says how the database of an etcd of a minor version such as 3.6 differs from the state:
// which pairs it has instead of those of the state. A value is nil if the database must not have
// the pair.
func (v *View) ForEtcd(minor string) map[engine.Space]map[string][]byte {
	schema := []byte(minor + ".0")
	out := map[engine.Space]map[string][]byte{
		engine.Cluster: {string(clusterDowngrade): nil, cluster.VersionKey: schema},
		engine.Meta:    {string(metaStorageVersion): schema},
		engine.Lease:   {},
	}
	maps.Copy(out[engine.Cluster], v.ForBackup()[engine.Cluster])
	if wire.CompareVersions(string(schema), Unversioned) <= 0 {
		out[engine.Meta][string(metaStorageVersion)] = nil
	}
	// An etcd gives a lease the time that is left in its record at every renewal.
	v.Leases.Each(func(l lease.Lease) bool {
		if l.RemainingSeconds != 0 {
			l.RemainingSeconds = 0
			key, value := l.Record()
			out[engine.Lease][string(key)] = value
		}
		return true
	})
	return out
}

// Store returns the state as the v2 store of an etcd in a cluster of a version: the members, and up
// to version 3.5 the keys and users of the v2 API.
func (v *View) Store(version string) *v2store.Store {
	s := v.Cluster.Store(v.Applied)
	if version == "" { // the members have not agreed on one yet
		return s
	}
	s.Root.Dir(v2store.Cluster).Set(cluster.StoreVersion, version)
	if wire.CompareVersions(version, Unversioned) <= 0 {
		v.Tree.Fill(s)
	}
	return s
}

// Complete adds to a database that a member has sent what an etcd 3.5 does not have in its
// database. It is in the v2 store that the etcd has sent with it.
func (m *Machine) Complete(store []byte) error {
	if m.storage != "" || len(store) == 0 {
		return nil
	}
	s, err := v2store.Parse(store)
	if err != nil || s.Copy {
		return err
	}
	if err := m.Adopt(s, nil); err != nil {
		return err
	}
	return m.eng.Flush()
}

// DependsOnConfig reports whether the effect of an entry depends on the Config of the machine.
func DependsOnConfig(e *raftpb.Entry) bool {
	if e.GetType() == raftpb.EntryConfChange {
		cc := &raftpb.ConfChange{}
		return proto.Unmarshal(e.GetData(), cc) != nil ||
			cc.GetType() == raftpb.ConfChangeAddLearnerNode
	}
	c, err := wire.ParseCommand(e.GetData())
	return err == nil && c.Kind == wire.KindLeaseGrant
}

// CheckForEtcd returns an error if an etcd of a minor version would stop at a later entry of the
// log, or could apply it in another way than a cairn does.
func (v *View) CheckForEtcd(e *raftpb.Entry, minor string) error {
	if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 {
		return nil
	}
	c, err := wire.ParseCommand(e.GetData())
	if err != nil {
		return err
	}
	var q membershippb.ClusterVersionSetRequest
	switch c.Kind {
	case wire.KindV2:
		if IsRepeat(&c) {
			return fmt.Errorf("entry %d is an unfinished write of cairn's Go client: "+
				"stop the clients before the members", e.GetIndex())
		}
		if !c.Raw {
			return fmt.Errorf("entry %d is a change of the v2 API", e.GetIndex())
		}
	case wire.KindClusterVersionSet:
		if unmarshal(&c, &q) == nil && wire.CompareVersions(q.GetVer(), minor+".0") > 0 {
			return fmt.Errorf("entry %d raises the cluster to version %s", e.GetIndex(), q.GetVer())
		}
	case wire.KindPut, wire.KindDeleteRange, wire.KindTxn:
		if v.Limits.Quotas() || v.Mirror != "" {
			return fmt.Errorf("entry %d writes keys, and an etcd knows no quota and no mirror",
				e.GetIndex())
		}
	}
	if EtcdsDiffer(&c, len(v.Alarms) > 0 || v.Auth.Enabled) {
		return fmt.Errorf("versions of etcd differ in how they apply entry %d", e.GetIndex())
	}
	return nil
}

// EtcdsDiffer reports whether versions of etcd may apply a command in different ways. restricted is
// set if users or alarms restrict what a txn may do.
func EtcdsDiffer(c *wire.Command, restricted bool) bool {
	if c.Kind != wire.KindTxn {
		return false
	}
	t, ok := wire.ParseTxn(c.Body)
	return ok && (t.ReadsHistory() || restricted && t.Nested())
}
