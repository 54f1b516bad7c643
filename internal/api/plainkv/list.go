package plainkv

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
)

// maxPageBytes bounds a page of more than one key.
const maxPageBytes = 1 << 20

// listItem has text as text. JSON would change other bytes, so they get a field of their own.
type listItem struct {
	Key         *string `json:"key,omitempty"`
	KeyBase64   []byte  `json:"key_base64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
	Revision    int64   `json:"revision"` // the ETag of the key
}

type listPage struct {
	Items []listItem `json:"items"`
	Next  string     `json:"next,omitempty"` // the path and the query of the next page
}

func textOrBytes(b []byte) (*string, []byte) {
	if utf8.Valid(b) {
		return new(string(b)), nil
	}
	return nil, b
}

func itemOf(kv *mvccpb.KeyValue) listItem {
	item := listItem{Revision: kv.ModRevision}
	item.Key, item.KeyBase64 = textOrBytes(kv.Key)
	item.Value, item.ValueBase64 = textOrBytes(kv.Value)
	return item
}

func (x *exchange) serveList() error {
	q := &pb.RangeRequest{Key: []byte(max(x.key, "\x00")), Revision: x.revision, Limit: x.limit,
		RangeEnd: []byte(client.GetPrefixRangeEnd(x.key))}
	if x.after != "" {
		q.Key = []byte(x.after + "\x00")
	}
	if x.wait > 0 {
		changed, err := x.awaitListChange(q)
		if err != nil || !changed {
			return err
		}
	}

	// Only the member knows the sizes of the values, so a page that is too large is read again.
	for ; ; q.Limit = max(1, q.Limit/4) {
		most := maxPageBytes
		if q.Limit == 1 {
			most = 0
		}
		err := x.read(q, most, x.respondWithPage)
		if most == 0 || !isTooLarge(err) {
			return err
		}
	}
}

// isTooLarge reports whether a response was too large for its bound, or for the member's memory.
func isTooLarge(err error) bool {
	s := status.Convert(err)
	return s.Code() == codes.ResourceExhausted &&
		(strings.Contains(s.Message(), "larger than max") || says(err, mvcc.ErrTooLarge))
}

// awaitListChange waits for a change after the client's list. If none comes, it responds.
func (x *exchange) awaitListChange(q *pb.RangeRequest) (respond bool, _ error) {
	probe := &pb.RangeRequest{Key: q.Key, RangeEnd: q.RangeEnd, CountOnly: true}
	now := &pb.RangeResponse{}
	if err := x.call(pb.KV_Range_FullMethodName, probe, now, 0, nil); err != nil {
		return false, err
	}
	switch {
	case !x.ifNoMatch.given, x.ifNoMatch.any:
		_, err := x.awaitChange(q, now.Header.Revision, x.wait)
		return true, err
	case len(x.ifNoMatch.revisions) == 0:
		return true, nil // the client has no list yet
	}

	seen := slices.Max(x.ifNoMatch.revisions)
	if seen > now.Header.Revision {
		return true, nil // the client has a list of another history
	}
	changed, err := x.awaitChange(q, seen, x.wait)
	if err == nil && !changed {
		x.w.Header().Set("ETag", etag(seen))
		x.w.WriteHeader(http.StatusNotModified)
	}
	return changed, err
}

// plainKey is a key that no client and no proxy changes in a path: it needs no escapes, and has no
// part that is empty or begins with a dot.
var plainKey = regexp.MustCompile(`^([\w-][\w.-]*(/|$))*$`)

// urlOf returns the path and the query for a key. It may add to query.
func urlOf(key string, query url.Values) string {
	if plainKey.MatchString(key) {
		return access.PlainPath + key + "?" + query.Encode()
	}
	query.Set("key", key)
	return access.PlainPath + "?" + query.Encode()
}

func (x *exchange) respondWithPage(r *pb.RangeResponse) {
	revision := x.revision
	if revision == 0 {
		revision = r.Header.Revision
	}
	x.w.Header().Set("ETag", etag(revision))
	if x.ifNoMatch.matches(revision) && x.revision == 0 {
		x.w.WriteHeader(http.StatusNotModified)
		return
	}

	page := listPage{Items: make([]listItem, len(r.Kvs))}
	for i, kv := range r.Kvs {
		page.Items[i] = itemOf(kv)
	}
	if r.More {
		next := url.Values{"list": {"true"}, "after": {string(r.Kvs[len(r.Kvs)-1].Key)},
			"revision": {strconv.FormatInt(revision, 10)},
			"limit":    {strconv.FormatInt(x.limit, 10)}}
		page.Next = urlOf(x.key, next)
	}
	var body bytes.Buffer
	encoder := json.NewEncoder(&body)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(page) // it has only texts and numbers
	x.w.Header().Set("Content-Type", "application/json")
	x.writeBody(body.Bytes())
}
