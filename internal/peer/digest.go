package peer

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// DigestPath is the page with the digest of a member's state at a log index. It has level 2.
const DigestPath = "/cairn/digest"

// DigestHandler serves DigestPath. digest has the errors of machine.View.Digest.
func DigestHandler(of cluster.ID, digest func(index uint64) (uint32, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(headerCluster) != of.String() {
			http.Error(w, errOtherCluster.Error(), http.StatusPreconditionFailed)
			return
		}
		index, err := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
		if err != nil {
			http.Error(w, "index must be a number", http.StatusBadRequest)
			return
		}
		switch sum, err := digest(index); {
		case errors.Is(err, wire.ErrFutureRev):
			http.Error(w, "the entry is not applied yet", http.StatusTooEarly)
		case err != nil:
			http.Error(w, "the entry is too old", http.StatusConflict)
		default:
			w.Header().Set(headerCluster, r.Header.Get(headerCluster))
			_, _ = io.WriteString(w, strconv.FormatUint(uint64(sum), 10))
		}
	}
}

// Digest returns the digest of a member's state at a log index. The error is ErrFutureRev if the
// member has not applied this entry yet.
func (c *Client) Digest(
	ctx context.Context, url string, of cluster.ID, index uint64,
) (uint32, error) {
	a, err := c.ask(ctx, http.MethodGet, url, DigestPath+"?index="+strconv.FormatUint(index, 10),
		http.Header{headerCluster: {of.String()}}, nil)
	switch {
	case err != nil:
		return 0, err
	case a.status == http.StatusTooEarly:
		return 0, wire.ErrFutureRev
	case a.status != http.StatusOK:
		return 0, a.unexpected()
	}
	// The number of a web page must not raise the alarm CORRUPT. Up to 0.4.0, only the list of
	// members names the cluster.
	if !a.ofMember() {
		if id, _, err := c.Members(ctx, url); err != nil || id != of {
			return 0, cmp.Or(err, errOtherCluster)
		}
	}
	sum, err := strconv.ParseUint(string(a.body), 10, 32)
	return uint32(sum), err
}
