package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// CharterKey is the key of the Charter in the database (docs/format/db.md).
const CharterKey = "cairnCharter"

// maxLeft bounds Charter.Left. The oldest addresses are forgotten.
const maxLeft = 64

// Charter is what a cluster with autopilot knows of itself, from level 4 on. The options of each
// machine go stale when the members change (docs/decisions/membership.md#one-bootstrap). A Charter
// never changes.
type Charter struct {
	// Size is the number of voters that the cluster should have. It rises with each further voter,
	// and only an operator lowers it.
	Size int `json:"size"`
	// Token is a checksum of --initial-cluster-token. It is empty if all members have the default.
	Token string `json:"token,omitempty"`
	// Left has the peer URLs of the members that were removed ForGood, and not added again. A list
	// with one of them is from before that removal.
	Left []string `json:"left,omitempty"`
}

// Removal says what a removal means for the Charter.
type Removal string

// The values of Removal. Without one, the place of the member stays open: autopilot and a forced
// recovery remove members that are to be replaced.
const (
	// Shrinks lowers the size. A joiner with a longer list raises it again.
	Shrinks Removal = "shrinks"
	// ForGood also outdates each list that names the member.
	ForGood Removal = "forGood"
)

// Charter returns the zero value if the cluster has none.
func (v *View) Charter() Charter { return v.charter }

// Lacks reports whether Table.NoteCharter would change the charter.
func (c Charter) Lacks(token string) bool { return c.Size == 0 || c.Token == "" && token != "" }

func readCharter(eng engine.Engine) (c Charter, _ error) {
	b, found, err := eng.Get(engine.Cluster, []byte(CharterKey))
	if err != nil || !found {
		return c, err
	}
	if err := json.Unmarshal(b, &c); err != nil {
		return c, fmt.Errorf("cluster: record %s: %w", CharterKey, err)
	}
	return c, nil
}

// NoteCharter begins the charter with the present voters. The first token stays for good.
func (t *Table) NoteCharter(b engine.Batch, token string) {
	c := t.charter
	c.Size, c.Token = cmp.Or(c.Size, t.voters()), cmp.Or(c.Token, token)
	t.setCharter(b, c)
}

// amendCharter follows a membership change. before is the record of the member before it.
func (t *Table) amendCharter(b engine.Batch, cc *raftpb.ConfChange, before Member) {
	c := t.charter
	if c.Size == 0 {
		return
	}
	var change Context
	_ = json.Unmarshal(cc.GetContext(), &change) // a removal by an etcd has no context
	now, exists := t.members[ID(cc.GetNodeId())]
	if c.Size = max(c.Size, t.voters()); !exists && !before.IsLearner && change.Removal != "" {
		c.Size = t.voters()
	}
	c.Left = slices.DeleteFunc(slices.Clone(c.Left), func(url string) bool {
		return slices.Contains(now.PeerURLs, url)
	})
	if !exists && change.Removal == ForGood {
		c.Left = append(c.Left, before.PeerURLs...)
		c.Left = c.Left[max(0, len(c.Left)-maxLeft):]
	}
	t.setCharter(b, c)
}

func (t *Table) setCharter(b engine.Batch, c Charter) {
	if t.charter, t.view = c, nil; c.Size == 0 {
		b.Delete(engine.Cluster, []byte(CharterKey))
		return
	}
	b.Set(engine.Cluster, []byte(CharterKey), []byte(text(c)))
}

func (t *Table) voters() int { return len(t.members) - t.learners() }
