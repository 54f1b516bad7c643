package admin

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// ImagePath is the page of the peer port that serves the state of a member.
// Another member whose data is corrupt replaces its own state by it.
const ImagePath = "/cairn/image"

const (
	appliedHeader = "X-Cairn-Applied" // the log index of the state
	streamHeader  = "X-Cairn-Stream"  // the caller can read a stream of pairs
	clusterHeader = "X-Etcd-Cluster-ID"
)

// ImageSource is a member that other members get its state from.
type ImageSource interface {
	ClusterID() cluster.ID
	// WriteImage writes the state as a stream of pairs, or as a database file. It calls begin with
	// the log index before the first byte.
	WriteImage(ctx context.Context, begin func(applied uint64), w io.Writer, stream bool) error
}

// Image serves ImagePath.
type Image struct{ Source ImageSource }

// ServeHTTP implements http.Handler.
func (p Image) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get(clusterHeader) != p.Source.ClusterID().String() {
		http.Error(w, "cluster ID mismatch", http.StatusPreconditionFailed)
		return
	}
	begun := false
	err := p.Source.WriteImage(r.Context(), func(applied uint64) {
		w.Header().Set(appliedHeader, strconv.FormatUint(applied, 10))
		w.Header().Set("Content-Type", "application/octet-stream")
		begun = true
	}, w, r.Header.Get(streamHeader) != "")
	switch {
	case err != nil && !begun:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case err != nil:
		panic(http.ErrAbortHandler) // the other member must notice that the file is not complete
	}
}

// maxReasonBytes is how much of a refusal an error quotes.
const maxReasonBytes = 500

// FetchImage gets the state of the member at a peer URL, and the log index of this state. open
// sends the request. The caller closes the body.
func FetchImage(
	ctx context.Context, open func(*http.Request) (*http.Response, error), id cluster.ID,
	url string,
) (applied uint64, body io.ReadCloser, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url+ImagePath, nil)
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set(clusterHeader, id.String())
	req.Header.Set(streamHeader, "true")
	resp, err := open(req)
	if err != nil {
		return 0, nil, err
	}
	applied, err = strconv.ParseUint(resp.Header.Get(appliedHeader), 10, 64)
	if resp.StatusCode != http.StatusOK || err != nil {
		reason, _ := io.ReadAll(io.LimitReader(resp.Body, maxReasonBytes))
		resp.Body.Close()
		if resp.StatusCode == http.StatusNotFound {
			return 0, nil, fmt.Errorf("cairn: %s runs no cairn, and a heal cannot copy the data of an "+
				"etcd: remove this member, and add it again with an empty data directory", url)
		}
		return 0, nil, fmt.Errorf("cairn: %s answers %s: %q", url, resp.Status,
			bytes.TrimSpace(reason))
	}
	return applied, resp.Body, nil
}
