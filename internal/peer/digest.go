package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// DigestPath is the page with the digest of a member's state at a log index.
const DigestPath = "/cairn/digest"

// headerKeyspace has the version 1, Since and Keyspace of a digest.Report.
const (
	headerKeyspace = "X-Cairn-Keyspace"
	keyspaceForm   = "1 %d %d"
)

// DigestHandler serves DigestPath. report has the errors of machine.View.DigestReport.
func DigestHandler(
	of cluster.ID, report func(since, index uint64) (digest.Report, error),
) http.HandlerFunc {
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
		since, err := strconv.ParseUint(cmp.Or(r.URL.Query().Get("since"), "0"), 10, 64)
		if err != nil {
			http.Error(w, "since must be a number", http.StatusBadRequest)
			return
		}

		switch d, err := report(since, index); {
		case errors.Is(err, wire.ErrFutureRev):
			http.Error(w, "the entry is not applied yet", http.StatusTooEarly)
		case err != nil:
			http.Error(w, "the entry is too old", http.StatusConflict)
		default:
			w.Header().Set(headerCluster, r.Header.Get(headerCluster))
			w.Header().Set(headerKeyspace, fmt.Sprintf(keyspaceForm, d.Since, d.Keyspace))
			_, _ = io.WriteString(w, strconv.FormatUint(uint64(d.Tables), 10))
		}
	}
}

// Digest returns the digest of a member's state at a log index. The error is ErrFutureRev if the
// member has not applied this entry yet.
func (c *Client) Digest(
	ctx context.Context, url string, of cluster.ID, since, index uint64,
) (d digest.Report, _ error) {
	path := fmt.Sprintf("%s?index=%d&since=%d", DigestPath, index, since)
	a, err := c.ask(ctx, http.MethodGet, url, path, http.Header{headerCluster: {of.String()}}, nil)
	switch {
	case err != nil:
		return d, err
	case a.status == http.StatusTooEarly:
		return d, wire.ErrFutureRev
	case a.status != http.StatusOK:
		return d, a.unexpected()
	case !a.ofMember(): // the number of a web page must not raise the alarm CORRUPT
		return d, a.stranger()
	}
	sum, err := strconv.ParseUint(string(a.body), 10, 32)
	if err != nil {
		return d, err
	}
	d, err = parseKeyspace(a.head.Get(headerKeyspace), index)
	d.Tables = uint32(sum)
	return d, err
}

// parseKeyspace accepts only what DigestHandler writes: a part of a number would accuse a member.
func parseKeyspace(header string, index uint64) (d digest.Report, _ error) {
	_, err := fmt.Sscanf(header, keyspaceForm, &d.Since, &d.Keyspace)
	if err != nil || d.Since > index || header != fmt.Sprintf(keyspaceForm, d.Since, d.Keyspace) {
		return digest.Report{}, fmt.Errorf("peer: malformed digest %.40q", header)
	}
	return d, nil
}

// CatchUp returns when a member has applied all entries that were committed before the call. The
// question about a downgrade is the only linearizable read on the peer port of an etcd.
func (c *Client) CatchUp(ctx context.Context, url string) error {
	_, err := c.DowngradeEnabled(ctx, url)
	return err
}
