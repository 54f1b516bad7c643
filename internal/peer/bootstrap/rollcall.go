package bootstrap

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// RollCall finds out whether a restore may begin a cluster: each other member must be restoring,
// too, or run without having served. A silent member may have newer data.
//
// Restores meet at their peer addresses in plain HTTP, because self-signed certificates do not
// exist before the first start (docs/format/progress.md).
type RollCall struct {
	Cluster *Cluster
	Peers   Peers

	present sync.Map // has the IDs of the members that have no newer data
}

func (r *RollCall) path(from, to cluster.ID) string {
	return fmt.Sprintf("/cairn/restoring/1/%s/%s/%s", r.Cluster.ID, from, to)
}

// ServeHTTP answers another restore. Its question counts as its answer, so it may end at once.
func (r *RollCall) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	for _, m := range r.Cluster.Members {
		if q.URL.Path == r.path(m.ID, r.Cluster.Me.ID) {
			r.present.Store(m.ID, true)
			w.WriteHeader(http.StatusNoContent)
			return
		}
	}
	http.Error(w, "this member is being restored", http.StatusServiceUnavailable)
}

// Ask asks all other members once. It returns the peer URL of one whose cluster has served
// clients, or else the errors of those that have never answered, by name.
func (r *RollCall) Ask(ctx context.Context) (servedAt string, silent map[string]error) {
	others := slices.DeleteFunc(slices.Clone(r.Cluster.Members), func(m cluster.Member) bool {
		return m.ID == r.Cluster.Me.ID
	})
	served, errs := make([]string, len(others)), make([]error, len(others))
	var asking sync.WaitGroup
	for i, m := range others {
		asking.Go(func() { served[i], errs[i] = r.ask(ctx, m) })
	}
	asking.Wait()
	silent = map[string]error{}
	for i, m := range others {
		if served[i] != "" {
			return served[i], nil
		}
		if _, ok := r.present.Load(m.ID); !ok {
			silent[m.Name] = errs[i]
		}
	}
	return "", silent
}

func (r *RollCall) ask(ctx context.Context, m cluster.Member) (servedAt string, err error) {
	answers, err := askAll(ctx, r.Peers, m.PeerURLs, AskWithin)
	for _, a := range answers {
		if len(cluster.Published(a.members)) > 0 {
			return a.url, nil
		}
	}
	restores := func(peerURL string) bool { return r.restoresAt(ctx, peerURL, m.ID) }
	if len(answers) > 0 || slices.ContainsFunc(m.PeerURLs, restores) {
		r.present.Store(m.ID, true)
	}
	return "", err
}

func (r *RollCall) restoresAt(ctx context.Context, peerURL string, id cluster.ID) bool {
	u, err := url.Parse(peerURL)
	if err != nil {
		return false
	}
	page := "http://" + u.Host + r.path(r.Cluster.Me.ID, id)
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, page, nil)
	if err != nil {
		return false
	}
	client := http.Client{Timeout: AskWithin, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(q)
	return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusNoContent
}
