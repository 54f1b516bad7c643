package machine

import (
	"encoding/json"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Paths in requests of the v2 API begin with one of these prefixes. etcd 3.4 and 3.5 store members
// and the cluster version below /0. Keys of clients are below /1, users and roles below /2.
const (
	v2Members = "/0/members/"
	v2Version = "/0/version"
	v2Prefix  = "/1"
	v2Records = "/2"
)

// v2 executes a request of the v2 API, in the v2 keyspace and in its mirror (v2-http.md section 4).
func (m *Machine) v2(q *wire.V2Request, r *Result) {
	before := len(m.tree.Events())
	m.changeTree(q, r)
	m.mirrorEvents(m.tree.Events()[before:])
}

func (m *Machine) changeTree(q *wire.V2Request, r *Result) {
	if q.Method == wire.V2Sync {
		m.tree.Expire(m.batch, q.Time)
		return
	}
	if q.Path == v2Version || strings.HasPrefix(q.Path, v2Members) {
		r.Err = m.ownRecord(q)
		return
	}
	if path := v2tree.Clean(q.Path); path == v2Records || strings.HasPrefix(path, v2Records+"/") {
		m.v2Record(q, path, r)
		return
	}
	rest, ok := strings.CutPrefix(q.Path, v2Prefix)
	if !ok || rest != "" && rest[0] != '/' {
		r.Err = status.Errorf(codes.InvalidArgument, "cairn: the path %q is not one of users",
			q.Path)
		return
	}
	path := v2tree.Clean(rest)
	m.tree.Begin(q.Time)
	c := v2tree.Change{Path: path, Dir: q.Dir, Value: q.Val, Expires: q.Expiration,
		Refresh: q.Refresh}
	if_ := v2tree.Condition{Value: q.PrevValue, Index: q.PrevIndex}
	conditional := if_ != v2tree.Condition{}
	switch {
	case q.Method == wire.V2Post:
		r.Event, r.Err = m.tree.Create(m.batch, c, true)
	case q.Method == wire.V2Delete && conditional:
		r.Event, r.Err = m.tree.CompareAndDelete(m.batch, path, if_)
	case q.Method == wire.V2Delete:
		r.Event, r.Err = m.tree.Delete(m.batch, path, q.Dir, q.Recursive)
	case q.Method != wire.V2Put:
		r.Err = status.Errorf(codes.Unimplemented, "cairn: no such v2 method: %q", q.Method)
	case q.PrevExist != nil && !*q.PrevExist:
		r.Event, r.Err = m.tree.Create(m.batch, c, false)
	case conditional:
		r.Event, r.Err = m.tree.CompareAndSwap(m.batch, c, if_)
	case q.PrevExist != nil:
		r.Event, r.Err = m.tree.Update(m.batch, c)
	default:
		r.Event, r.Err = m.tree.Set(m.batch, c)
	}
}

// ownRecord executes requests in which members of etcd 3.4 and 3.5 store their names, their client
// URLs and the cluster version. Later versions use commands for that.
func (m *Machine) ownRecord(q *wire.V2Request) error {
	if q.Method != wire.V2Put {
		return nil
	}
	if q.Path == v2Version {
		m.setVersion(q.Val, false)
		return nil
	}
	rest, ok := strings.CutPrefix(q.Path, v2Members)
	who, ok2 := strings.CutSuffix(rest, "/attributes")
	id, err := strconv.ParseUint(who, 16, 64)
	var a struct {
		Name       string   `json:"name"`
		ClientURLs []string `json:"clientURLs"`
	}
	if !ok || !ok2 || err != nil || json.Unmarshal([]byte(q.Val), &a) != nil {
		return wire.Malformed()
	}
	return m.setAttributes(cluster.ID(id), a.Name, a.ClientURLs, false)
}

// With level0, setAttributes and setVersion always take an index, as a member of level 0 does.
func (m *Machine) setAttributes(id cluster.ID, name string, urls []string, level0 bool) error {
	if level0 {
		m.tree.Bump(m.batch)
	}
	if _, ok := m.config.View().Member(id); !ok {
		return nil // it was removed meanwhile
	}
	err := m.config.SetAttributes(m.batch, id, name, urls)
	if !level0 {
		m.countMemberChange(1, false)
	}
	return err
}

func (m *Machine) setVersion(v string, level0 bool) {
	if IsNewer(v) { // from the log of an etcd that was taken over: see LowerVersion
		v = newestStorage
	}
	m.config.SetVersion(m.batch, v)
	m.followVersion(v)
	if level0 {
		m.tree.Bump(m.batch)
	} else {
		m.countMemberChange(1, false)
	}
}

// countMemberChange gives the v2 keyspace the index that it has after a change of members, which
// takes n indexes in an etcd 3.5.
//
// All members must have the same index, also if an etcd 3.6 has sent them their database, which has
// no v2 keyspace or an old one. So an older cluster counts all changes. In others, a keyspace that
// was never used has an index that follows from the members. A used one counts only changes that
// say so.
func (m *Machine) countMemberChange(n int, counts bool) {
	members := m.config.View()
	old := members.Version() != "" && wire.CompareVersions(members.Version(), "3.6.0") < 0
	if m.tree.Unused() {
		index := members.Changes()
		if old {
			index -= uint64(n) // counted below
		}
		m.tree.Rest(index)
		counts = false
	}
	if old || counts {
		for range n {
			m.tree.Bump(m.batch)
		}
	}
}

// v2Record changes a user or a role of the v2 API (v2-http.md section 13).
func (m *Machine) v2Record(q *wire.V2Request, path string, r *Result) {
	switch q.Method {
	case wire.V2Put:
		r.Err = m.tree.SetRecord(m.batch, v2tree.Change{Path: path, Dir: q.Dir, Value: q.Val},
			q.PrevExist, v2tree.Condition{Value: q.PrevValue})
	case wire.V2Delete:
		r.Err = m.tree.DeleteRecord(m.batch, path)
	default:
		r.Err = status.Errorf(codes.Unimplemented, "cairn: no such method for a record: %q",
			q.Method)
	}
}
