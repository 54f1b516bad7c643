package peer

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// PathJoin is where a process without data asks for its cluster (docs/format/progress.md). The
// number is the version of the messages.
const PathJoin = "/cairn/join/1"

const (
	maxJoinBytes = 16 << 10
	maxJoinURLs  = 16
)

// JoinHandler serves PathJoin. join is nil on a process without data.
func JoinHandler(presence func(context.Context) (cluster.Presence, error),
	join func(context.Context, cluster.JoinRequest) (cluster.JoinResponse, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var response any
		var err error
		switch {
		case r.Method == http.MethodPost && join != nil:
			var q cluster.JoinRequest
			if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxJoinBytes)).Decode(&q) != nil ||
				!validJoin(q) {
				http.Error(w, "malformed request to join", http.StatusBadRequest)
				return
			}
			response, err = join(r.Context(), q)
		case allowed(w, r, http.MethodGet):
			response, err = presence(r.Context())
		default:
			return
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		writeJSON(w, response)
	})
}

func validJoin(q cluster.JoinRequest) bool {
	n := len(q.PeerURLs)
	return q.ID != 0 && q.ID <= cluster.MaxJoinerID && q.Name != "" && q.Size > 0 &&
		n > 0 && n <= maxJoinURLs && len(parseURLs(q.PeerURLs)) == n
}

// CallerURLs returns the peer URLs that a request names as those of its sender.
func CallerURLs(r *http.Request) (urls []string) {
	for _, u := range parseURLs(strings.SplitN(r.Header.Get(headerPeerURLs), ",", maxJoinURLs)) {
		urls = append(urls, u.String())
	}
	return urls
}

// Presence asks who runs at a URL. A caller that knows a cluster gives its own peer URLs, so that
// a joiner asks it in return.
func (c *Client) Presence(
	ctx context.Context, url string, from ...string,
) (p cluster.Presence, err error) {
	var head http.Header
	if len(from) > 0 {
		head = http.Header{headerPeerURLs: {strings.Join(from, ",")}}
	}
	if err = c.askJoin(ctx, http.MethodGet, url, head, nil, &p); err == nil && p.ID == 0 {
		err = cluster.ErrNoPresence
	}
	return p, err
}

// Join asks a member for a place in its cluster.
func (c *Client) Join(
	ctx context.Context, url string, q cluster.JoinRequest,
) (r cluster.JoinResponse, err error) {
	body, _ := json.Marshal(q) // it has only numbers and texts
	err = c.askJoin(ctx, http.MethodPost, url, nil, body, &r)
	return r, err
}

func (c *Client) askJoin(
	ctx context.Context, method, url string, head http.Header, body []byte, into any,
) error {
	a, err := c.ask(ctx, method, url, PathJoin, head, body)
	switch {
	case err != nil:
		return err
	case a.status == http.StatusNotFound:
		return viaProxy(cluster.ErrNoPresence, a.proxy)
	case a.lacksSecret():
		return ErrSecret
	case a.starting():
		return cluster.ErrStarting
	case a.status != http.StatusOK:
		return a.unexpected()
	}
	if err := json.Unmarshal(a.body, into); err != nil {
		return viaProxy(fmt.Errorf("peer: malformed response to a joiner: %w", err), a.proxy)
	}
	return nil
}

func (a answer) starting() bool {
	return a.status == http.StatusServiceUnavailable && a.says(cluster.ErrStarting.Error())
}
