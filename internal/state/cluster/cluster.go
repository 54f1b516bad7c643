// Package cluster is the table of members: their URLs, whether they are voters or learners, and the
// version that they have agreed on. It decides which membership changes are valid.
//
// It does not know which members can be reached, or which one leads.
package cluster

import (
	"cmp"
	"crypto/sha1"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// ID is the ID of a member or of a cluster. Zero means none.
type ID uint64

func (id ID) String() string { return strconv.FormatUint(uint64(id), 16) }

// Member is one member of the cluster. Its JSON is stored in the database (docs/format/db.md) and
// sent as the context of a membership change.
type Member struct {
	ID         ID       `json:"id"`
	PeerURLs   []string `json:"peerURLs"`
	IsLearner  bool     `json:"isLearner,omitempty"`
	Name       string   `json:"name,omitempty"`
	ClientURLs []string `json:"clientURLs,omitempty"`
	// AutoPromote asks the leader to promote this learner once it has caught up. etcd ignores the
	// field.
	AutoPromote bool `json:"autoPromote,omitempty"`
	// SpareOf marks a learner that is to replace one of so many voters. It needs level 3.
	SpareOf int `json:"spareOf,omitempty"`
}

// Kind says whether a member is added as a voter or as a learner.
type Kind int

// The values of Kind.
const (
	Voter     Kind = iota
	Learner        // receives all data and does not vote
	Candidate      // a learner that the leader promotes once it has caught up
)

// MemberID computes a member's ID from its peer URLs and the cluster token. added is 0 for the
// first members, and the Unix time in nanoseconds for later ones. With seconds, a member could get
// the ID of one that was just removed.
func MemberID(peerURLs []string, token string, added int64) ID {
	urls := slices.Sorted(slices.Values(peerURLs))
	b := []byte(strings.Join(urls, "") + token)
	if added != 0 {
		b = strconv.AppendInt(b, added, 10)
	}
	sum := sha1.Sum(b)
	return ID(binary.BigEndian.Uint64(sum[:]))
}

// ClusterID computes the cluster's ID from the IDs of its first members.
func ClusterID(members []Member) ID {
	ids := make([]ID, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	slices.Sort(ids)
	var b []byte
	for _, id := range ids {
		b = binary.BigEndian.AppendUint64(b, uint64(id))
	}
	sum := sha1.Sum(b)
	return ID(binary.BigEndian.Uint64(sum[:]))
}

// BootstrapEntries returns the entries with which the log of each first member begins. They are the
// same on all members.
func BootstrapEntries(members []Member) ([]*raftpb.Entry, error) {
	members = slices.Clone(members)
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	var out []*raftpb.Entry
	for i, m := range members {
		ctx, err := json.Marshal(m)
		if err != nil {
			return nil, err
		}
		cc := &raftpb.ConfChange{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: new(uint64(m.ID)),
			Context: ctx}
		data, err := proto.Marshal(cc)
		if err != nil {
			return nil, err
		}
		out = append(out, &raftpb.Entry{Type: raftpb.EntryConfChange.Enum(), Term: new(uint64(1)),
			Index: new(uint64(i + 1)), Data: data})
	}
	return out, nil
}

// VersionKey is the key of the cluster version in the database.
const VersionKey = "clusterVersion"

var removedValue = []byte("removed")

// Table is the table for its writer. Only one goroutine may use it.
type Table struct {
	MaxLearners int
	members     map[ID]Member
	removed     map[ID]bool
	version     string
	charter     Charter
	view        *View
}

// View is the table at one moment; it never changes.
type View struct {
	members []Member // in the order of IDs
	removed map[ID]bool
	version string
	charter Charter
}

// Open reads the table from the engine.
func Open(eng engine.Engine) (*Table, error) {
	t := &Table{MaxLearners: 1, members: map[ID]Member{}, removed: map[ID]bool{}}
	var bad error
	err := eng.Scan(engine.Members, nil, nil, func(k, v []byte) bool {
		var m Member
		if bad = json.Unmarshal(v, &m); bad == nil && m.ID.String() != string(k) {
			bad = fmt.Errorf("the record belongs to %v", m.ID)
		}
		if bad != nil {
			bad = fmt.Errorf("cluster: member record %q: %w", k, bad)
			return false
		}
		t.members[m.ID] = m
		return true
	})
	if err == nil {
		err = bad
	}
	if err != nil {
		return nil, err
	}
	err = eng.Scan(engine.MembersRemoved, nil, nil, func(k, _ []byte) bool {
		var id uint64
		if id, bad = strconv.ParseUint(string(k), 16, 64); bad != nil {
			bad = fmt.Errorf("cluster: removed member %q: %w", k, bad)
			return false
		}
		t.removed[ID(id)] = true
		return true
	})
	if err == nil {
		err = bad
	}
	if err != nil {
		return nil, err
	}
	if t.charter, err = readCharter(eng); err != nil {
		return nil, err
	}
	v, _, err := eng.Get(engine.Cluster, []byte(VersionKey))
	t.version = string(v)
	return t, err
}

// Check returns the reason why a membership change is refused, or nil (v3-grpc.md section 17).
func (t *Table) Check(cc *raftpb.ConfChange) error {
	id := ID(cc.GetNodeId())
	if t.removed[id] {
		return wire.ErrMemberNotFound
	}
	m, exists := t.members[id]
	switch cc.GetType() {
	case raftpb.ConfChangeAddNode, raftpb.ConfChangeAddLearnerNode:
		ctx, promote, err := parseContext(cc.GetContext())
		if err != nil {
			return err
		}
		if promote {
			if !exists {
				return wire.ErrMemberNotFound
			}
			if !m.IsLearner {
				return wire.ErrMemberNotLearner
			}
			return nil
		}
		if exists {
			return wire.ErrMemberExist
		}
		if t.urlTaken(ctx) {
			return wire.ErrPeerURLExist
		}
		if cc.GetType() == raftpb.ConfChangeAddLearnerNode && t.learners() >= t.maxLearners(cc) {
			return wire.ErrTooManyLearners
		}
	case raftpb.ConfChangeRemoveNode:
		if !exists {
			return wire.ErrMemberNotFound
		}
		if !m.IsLearner && len(t.members)-t.learners() == 1 {
			// No member could vote any more. This can happen although each request was valid by
			// itself: two voters may have been asked to remove each other.
			return wire.ErrMemberNotEnoughStarted
		}
	case raftpb.ConfChangeUpdateNode:
		if !exists {
			return wire.ErrMemberNotFound
		}
		ctx, _, err := parseContext(cc.GetContext())
		if err != nil {
			return err
		}
		ctx.ID = id
		if t.urlTaken(ctx) {
			return wire.ErrPeerURLExist
		}
	default:
		return fmt.Errorf("cluster: unknown membership change %d", cc.GetType())
	}
	return nil
}

// Apply makes a change that Check has accepted.
func (t *Table) Apply(b engine.Batch, cc *raftpb.ConfChange) error {
	t.view = nil
	id := ID(cc.GetNodeId())
	m := t.members[id]
	defer t.amendCharter(b, cc, m)
	ctx := Member{}
	promote := false
	err := error(nil)
	if cc.GetType() != raftpb.ConfChangeRemoveNode {
		if ctx, promote, err = parseContext(cc.GetContext()); err != nil {
			return err
		}
	}
	switch {
	case cc.GetType() == raftpb.ConfChangeRemoveNode:
		delete(t.members, id)
		t.removed[id] = true
		b.Delete(engine.Members, memberKey(id))
		b.Set(engine.MembersRemoved, memberKey(id), removedValue)
		return nil
	case promote:
		m.IsLearner, m.AutoPromote, m.SpareOf = false, false, 0
	case cc.GetType() == raftpb.ConfChangeUpdateNode:
		m.PeerURLs = ctx.PeerURLs
	default:
		m = ctx
		m.ID = id
		m.IsLearner = cc.GetType() == raftpb.ConfChangeAddLearnerNode
	}
	return t.put(b, m)
}

// SetAttributes stores the name and the client URLs that a member has published. It ignores unknown
// members.
func (t *Table) SetAttributes(b engine.Batch, id ID, name string, clientURLs []string) error {
	m, ok := t.members[id]
	if !ok {
		return nil
	}
	t.view = nil
	m.Name, m.ClientURLs = name, clientURLs
	return t.put(b, m)
}

// Found makes the table that of a new cluster with these members, all of them voters. The cluster
// version stays.
func (t *Table) Found(b engine.Batch, members []Member) error {
	t.view = nil
	clear(t.members)
	clear(t.removed)
	t.setCharter(b, Charter{})
	b.DeleteRange(engine.Members, nil, nil)
	b.DeleteRange(engine.MembersRemoved, nil, nil)
	for _, m := range members {
		if err := t.put(b, m); err != nil {
			return err
		}
	}
	return nil
}

// SetVersion stores the cluster version.
func (t *Table) SetVersion(b engine.Batch, version string) {
	t.view = nil
	t.version = version
	b.Set(engine.Cluster, []byte(VersionKey), []byte(version))
}

func (t *Table) put(b engine.Batch, m Member) error {
	v, err := json.Marshal(m)
	if err != nil {
		return err
	}
	t.members[m.ID] = m
	b.Set(engine.Members, memberKey(m.ID), v)
	return nil
}

func (t *Table) urlTaken(m Member) bool {
	for id, o := range t.members {
		if id != m.ID && slices.ContainsFunc(o.PeerURLs, func(u string) bool {
			return slices.Contains(m.PeerURLs, u)
		}) {
			return true
		}
	}
	return false
}

func (t *Table) learners() (n int) {
	for _, m := range t.members {
		if m.IsLearner {
			n++
		}
	}
	return n
}

// View returns the present table.
func (t *Table) View() *View {
	if t.view == nil {
		v := &View{version: t.version, charter: t.charter,
			removed: make(map[ID]bool, len(t.removed))}
		for id := range t.removed {
			v.removed[id] = true
		}
		for _, m := range t.members {
			v.members = append(v.members, m)
		}
		slices.SortFunc(v.members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
		t.view = v
	}
	return t.view
}

// Members returns the members in the order of their IDs. The caller must not change the slice.
func (v *View) Members() []Member { return v.members }

// Member returns the member with an ID.
func (v *View) Member(id ID) (Member, bool) {
	for _, m := range v.members {
		if m.ID == id {
			return m, true
		}
	}
	return Member{}, false
}

// Removed reports whether the member was removed from the cluster.
func (v *View) Removed(id ID) bool { return v.removed[id] }

// Version returns the cluster version as X.Y.0, or "" before the members have agreed on one.
func (v *View) Version() string { return v.version }

// Changes returns the number of changes that have led to these members and this version, if each
// member has published its addresses once.
func (v *View) Changes() uint64 {
	n := len(v.members) + 3*len(v.removed) // added, removed, and noted as removed
	for _, m := range v.members {
		if len(m.ClientURLs) > 0 {
			n++
		}
	}
	if v.version != "" {
		n++
	}
	return uint64(n)
}

// ConfState returns the members in the form that raft needs.
func (v *View) ConfState() *raftpb.ConfState {
	cs := &raftpb.ConfState{}
	for _, m := range v.members {
		if m.IsLearner {
			cs.Learners = append(cs.Learners, uint64(m.ID))
		} else {
			cs.Voters = append(cs.Voters, uint64(m.ID))
		}
	}
	return cs
}

// After returns the members after a committed change. A change that the list already contains has
// no effect.
func After(members []Member, cc *raftpb.ConfChange) []Member {
	id := ID(cc.GetNodeId())
	at := slices.IndexFunc(members, func(m Member) bool { return m.ID == id })
	if cc.GetType() == raftpb.ConfChangeRemoveNode {
		if at >= 0 {
			members = slices.Delete(members, at, at+1)
		}
		return members
	}
	m, promote, err := parseContext(cc.GetContext())
	switch {
	case err != nil:
	case promote && at >= 0:
		members[at].IsLearner = false
	case cc.GetType() == raftpb.ConfChangeUpdateNode && at >= 0:
		members[at].PeerURLs = m.PeerURLs
	case !promote && at < 0 && cc.GetType() != raftpb.ConfChangeUpdateNode:
		m.ID, m.IsLearner = id, cc.GetType() == raftpb.ConfChangeAddLearnerNode
		members = append(members, m)
	}
	return members
}

func memberKey(id ID) []byte { return []byte(id.String()) }

// Context is the context of a membership change.
type Context struct {
	Member
	IsPromote bool `json:"isPromote,omitempty"`
	// CountsInV2 is set if the change takes indexes of the v2 API, as in etcd 3.4. The member that
	// proposes the change decides that: beside an etcd 3.6 or later, which knows no such indexes,
	// no change may take one. Etcds ignore this field.
	CountsInV2 bool `json:"countsInV2,omitempty"`
	// MaxLearners is the limit of the member that proposes the change, from level 3 on. Without it,
	// each member uses its own limit, as an etcd does.
	MaxLearners int `json:"maxLearners,omitempty"`
	// Removal is set if an operator removes the member from a cluster with a Charter.
	Removal Removal `json:"removal,omitempty"`
}

func (t *Table) maxLearners(cc *raftpb.ConfChange) int {
	var c Context
	_ = json.Unmarshal(cc.GetContext(), &c) // Check has parsed it
	return cmp.Or(c.MaxLearners, t.MaxLearners)
}

// CountsInV2 reports whether a membership change takes indexes of the v2 API.
func CountsInV2(cc *raftpb.ConfChange) bool {
	var c Context
	return json.Unmarshal(cc.GetContext(), &c) == nil && c.CountsInV2
}

func parseContext(b []byte) (m Member, promote bool, err error) {
	var c Context
	if err := json.Unmarshal(b, &c); err != nil {
		return Member{}, false, fmt.Errorf("cluster: malformed context of a membership change: %w",
			err)
	}
	return c.Member, c.IsPromote, nil
}
