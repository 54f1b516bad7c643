package peer

import (
	"context"
	"fmt"
	"net/http"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// headerGate is a header of cairn, in the list of members. It names the gate at which the member
// waits. An etcd neither sends nor reads it.
const headerGate = "X-Cairn-Gate"

// WithGate adds the closed gate to the list of members, which a caller gets without the secret.
func WithGate(pages http.Handler, closed func() string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == pathMembers {
			name := closed()
			if name != "" {
				w.Header().Set(headerGate, name)
			}
		}
		pages.ServeHTTP(w, r)
	})
}

// Standing is what a member tells anybody about its cluster.
type Standing struct {
	URL     string
	Cluster cluster.ID
	Members []cluster.Member
	Gate    string // "" unless the member says that it waits
}

// Standing is Members with the gate.
func (c *Client) Standing(ctx context.Context, url string) (Standing, error) {
	a, err := c.get(ctx, url, pathMembers)
	if err != nil {
		return Standing{}, err
	}
	if !a.ofMember() {
		return Standing{}, a.stranger()
	}
	id, err := parseID(a.head.Get(headerCluster))
	if err != nil {
		return Standing{}, fmt.Errorf("peer: malformed cluster ID %.50q", a.head.Get(headerCluster))
	}
	members, err := parseMembers(a.body)
	return Standing{URL: url, Cluster: id, Members: members, Gate: a.head.Get(headerGate)}, err
}
