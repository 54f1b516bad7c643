package peer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// PathWitness is where a member tells how far the members have come (docs/format/progress.md).
const PathWitness = "/cairn/progress"

const witnessVersion = 1

type witnessBody struct {
	Version int `json:"version"`
	cluster.Witness
}

// WitnessHandler serves PathWitness.
func WitnessHandler(get func(context.Context) (cluster.Witness, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		witness, err := get(r.Context())
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		writeJSON(w, witnessBody{witnessVersion, witness})
	})
}

// Witness asks a member of a cluster what it knows of all members. The first of its URLs that
// answers counts.
func (c *Client) Witness(
	ctx context.Context, of cluster.ID, m cluster.Member,
) (*cluster.Witness, error) {
	if w := c.witnessOnStream(ctx, m); w != nil && w.Cluster == of && w.Own.Member == m.ID {
		return w, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		w   *cluster.Witness
		err error
	}
	results := make(chan result, len(m.PeerURLs))
	for _, url := range m.PeerURLs {
		go func() {
			w, err := c.witnessAt(ctx, url, m.ID)
			if err == nil && w.Cluster != of {
				w, err = nil, errOtherCluster
			} else if err == nil && w.Own.Member != m.ID {
				w.InPlaceOf = m.ID
			}
			results <- result{w, err}
		}()
	}
	best := result{err: errors.New("peer: no address is known")}
	exact := func(r result) bool { return r.err == nil && r.w.InPlaceOf == 0 }
	for range m.PeerURLs {
		r := <-results
		starts := errors.Is(best.err, cluster.ErrStarting) && r.err != nil
		if best.err != nil && !starts || !exact(best) && exact(r) {
			best = r
		}
		if exact(best) {
			cancel()
		}
	}
	return best.w, best.err
}

// witnessOnStream returns nil if requests have to tell what is at the URLs of the member.
func (c *Client) witnessOnStream(ctx context.Context, m cluster.Member) *cluster.Witness {
	for _, url := range m.PeerURLs {
		if s := c.callerAt(url); s != nil {
			var body witnessBody
			b, err := s.ask(ctx, callWitness, nil)
			if err != nil || json.Unmarshal(b, &body) != nil || body.Version != witnessVersion {
				return nil
			}
			return &body.Witness
		}
	}
	return nil
}

func (c *Client) witnessAt(
	ctx context.Context, url string, id cluster.ID,
) (*cluster.Witness, error) {
	a, err := c.get(ctx, url, PathWitness)
	if a.starting() {
		return nil, cluster.ErrStarting
	}
	if err != nil && a.status != http.StatusNotFound {
		return nil, err
	}
	if err == nil {
		var body witnessBody
		if err := json.Unmarshal(a.body, &body); err != nil {
			return nil, fmt.Errorf("peer: malformed progress: %w", err)
		}
		if body.Version == witnessVersion {
			return &body.Witness, nil
		}
	}
	// An etcd, or a cairn without this version of the page, still knows who has served.
	of, members, err := c.Members(ctx, url)
	if err != nil {
		return nil, err
	}
	return &cluster.Witness{Cluster: of, Own: cluster.Progress{Member: id},
		Published: cluster.Published(members)}, nil
}
