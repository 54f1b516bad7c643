package peer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// PathRecover is where "cairn recover" reaches a member (docs/format/progress.md). It is on the
// peer port, because a member without a quorum cannot log a user in. The number is the version.
const PathRecover = "/cairn/recover/1"

// Recovery is what a member says about a recovery of its cluster from its own data.
type Recovery struct {
	Name    string     `json:"name"`
	Cluster cluster.ID `json:"cluster"`
	// Removes has the members that the recovery removes.
	Removes []cluster.Member `json:"removes"`
	// Refusal says why the member does not recover. It is empty otherwise.
	Refusal string `json:"refusal,omitempty"`
	// Objections are the reasons for a refusal that the request has overruled.
	Objections []string `json:"objections,omitempty"`
}

// RecoveryRequest is what the command asks of its member. The zero value only asks for the plan.
type RecoveryRequest struct {
	Begin    bool
	Overrule bool
}

// queryOverrule is in the URL of a request with Overrule.
const queryOverrule = "overrule"

// RecoverHandler serves PathRecover. A GET only plans. A POST also calls begin, unless the plan has
// a refusal. With a PUT, another survivor tells that it recovers, and the handler calls yield.
func RecoverHandler(plan func(context.Context, RecoveryRequest) Recovery,
	begin, yield func()) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost && r.Method != http.MethodPut &&
			!allowed(w, r, http.MethodGet) {
			return
		}
		if r.Method == http.MethodPut {
			yield()
			return
		}
		p := plan(r.Context(), RecoveryRequest{Begin: r.Method == http.MethodPost,
			Overrule: r.URL.Query().Has(queryOverrule)})
		if r.Context().Err() != nil { // the others only seem silent, and the operator has gone
			return
		}
		// The response has to be complete before the restart closes the connection.
		body, _ := json.Marshal(p) // it has only numbers and texts
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		_, _ = w.Write(body)
		_ = http.NewResponseController(w).Flush()
		if r.Method == http.MethodPost && p.Refusal == "" {
			begin()
		}
	})
}

// AnnounceRecovery tells another survivor that it must not recover, because this member does.
func (c *Client) AnnounceRecovery(ctx context.Context, url string) error {
	a, err := c.ask(ctx, http.MethodPut, url, PathRecover, nil, nil)
	if err == nil && a.status != http.StatusOK &&
		a.status != http.StatusNotFound { // that member has no "cairn recover"
		return a.unexpected()
	}
	return err
}

// ErrNoProof is the error of Recover for a caller that the member takes for a stranger.
var ErrNoProof = errors.New("without a cluster secret, it obeys only a command that can write " +
	"to its data directory. Run the command on the member's machine or in its pod, as the " +
	"member's user or as root, with the full path in --data-dir")

// Recover asks the member at a URL for its plan. With Begin, that member also carries it out.
func (c *Client) Recover(
	ctx context.Context, url string, q RecoveryRequest,
) (r Recovery, err error) {
	method, path := http.MethodGet, PathRecover
	if q.Begin {
		method = http.MethodPost
	}
	if q.Overrule {
		path += "?" + queryOverrule
	}
	switch a, err := c.ask(ctx, method, url, path, nil, nil); {
	case err != nil:
		return r, err
	case a.status == http.StatusNotFound:
		return r, errors.New("it runs etcd, an earlier cairn, or inside of another program")
	case a.lacksSecret():
		return r, ErrSecret
	case a.status == http.StatusUnauthorized:
		return r, fmt.Errorf("%w. It says: %.200q", ErrNoProof, bytes.TrimSpace(a.body))
	case a.status != http.StatusOK:
		return r, a.unexpected()
	case json.Unmarshal(a.body, &r) != nil:
		return r, fmt.Errorf("peer: malformed plan of a recovery: %.200q", a.body)
	case r.Cluster == 0:
		return Recovery{}, a.stranger()
	}
	return r, nil
}
