package peer

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/internal/peer/signature"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// maxAnswer limits the body of a response. The longest one lists the keys of a lease.
const maxAnswer = 100 << 20

// Client sends requests to the peer URLs of other members. It works without a Transport, for
// example before the first start. Any goroutine may call its methods. Close ends the idle
// connections.
type Client struct {
	transports *transports
	signer     *signature.Signer         // nil if the process speaks for no member
	member     atomic.Pointer[Transport] // see SpeakFor
	timeout    time.Duration
	renewals   sync.Map // *renewals by URL, for each member that has led
}

// NewClient returns a client. tls returns the TLS configuration for each connection. If keys is not
// nil, the client proves that it knows the cluster secret. The timeout limits each request,
// except those of Open and HashKV.
func NewClient(tls func() *tls.Config, keys *clustersecret.Keys, timeout time.Duration) *Client {
	return &Client{timeout: timeout, transports: newTransports(transportsConfig{keys: keys,
		tls: tls, dial: timeout, write: timeout, idle: renewalRequests + singleRequests})}
}

// Via makes a new client open its connections with dial, unless that is nil.
func (c *Client) Via(dial Dialer) *Client {
	c.transports.dial = dial
	return c
}

// From makes a new client connect from a local address, unless that is nil. Other members compare
// the address with the certificate.
func (c *Client) From(local net.Addr) *Client {
	c.transports.from = local
	return c
}

// SignedBy makes a new client sign the requests that may need a proof.
func (c *Client) SignedBy(signer *signature.Signer) *Client {
	c.signer = signer
	return c
}

// SpeakFor makes the client sign its requests about leases and hashes as the member of t, and use
// its streams of calls.
func (c *Client) SpeakFor(t *Transport) { c.member.Store(t) }

// Close closes the idle connections.
func (c *Client) Close() { c.transports.close() }

// Open sends a request whose response may be long. The response ends with the context. The caller
// must close the body.
func (c *Client) Open(req *http.Request) (*http.Response, error) {
	path := req.URL.Path
	if strings.HasPrefix(path, "/cairn/") || strings.HasPrefix(path, pathPromote) {
		c.signer.Sign(req)
	} else if t := c.member.Load(); t != nil && onlyForMembers(path) {
		if p := t.peerAt(req.URL); p != nil {
			return p.roundTrip(c.transports, req)
		}
	}
	return c.transports.RoundTrip(req)
}

func (c *Client) ask(
	ctx context.Context, method, url, path string, head http.Header, body []byte,
) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.askLong(ctx, method, url, path, head, body)
}

// askLong is ask without the client's timeout.
func (c *Client) askLong(
	ctx context.Context, method, url, path string, head http.Header, body []byte,
) (a answer, err error) {
	req, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(url, "/")+path,
		bytes.NewReader(body))
	if err != nil {
		return a, err
	}
	if head != nil {
		req.Header = head
	}
	if req.URL.Host == "" {
		return a, fmt.Errorf("peer: %q is no peer URL", url)
	}
	resp, err := c.Open(req)
	if err != nil {
		return a, err
	}
	defer resp.Body.Close()
	a = c.transports.answerOf(req, resp)
	a.body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer+1))
	if err == nil && len(a.body) > maxAnswer {
		err = errTooLarge
	}
	return a, err
}

// get sends a request without a body. A status other than 200 is an error.
func (c *Client) get(ctx context.Context, url, path string) (answer, error) {
	a, err := c.ask(ctx, http.MethodGet, url, path, nil, nil)
	if err == nil && a.status != http.StatusOK {
		err = a.unexpected()
	}
	return a, err
}

// Members returns the ID of the cluster and its members.
func (c *Client) Members(ctx context.Context, url string) (cluster.ID, []cluster.Member, error) {
	s, err := c.Standing(ctx, url)
	return s.Cluster, s.Members, err
}

// ErrSecret is the error for a member that does not know the cluster secret.
var ErrSecret = errors.New("the cluster has a secret: start this member with the --cluster-secret-file of the others")

// CheckSecret returns ErrSecret if the member at a URL refuses this one because of the cluster's
// secret. It returns nil if that member does not answer.
func (c *Client) CheckSecret(ctx context.Context, url string) error {
	// The path takes only POST. The answer to a GET still shows whether the secret is missing.
	a, err := c.ask(ctx, http.MethodGet, url, pathRaft, nil, nil)
	if err == nil && a.lacksSecret() {
		return ErrSecret
	}
	return nil
}

func parseMembers(b []byte) (members []cluster.Member, err error) {
	if err := json.Unmarshal(b, &members); err != nil {
		return nil, fmt.Errorf("peer: malformed list of members: %w", err)
	}
	return members, nil
}

// Version returns the version of the member, and the cluster version, which is "" before the
// members have agreed on one.
func (c *Client) Version(ctx context.Context, url string) (server, agreed string, err error) {
	a, err := c.get(ctx, url, pathVersion)
	if err != nil {
		return "", "", err
	}
	var v versions
	if err := json.Unmarshal(a.body, &v); err != nil {
		return "", "", fmt.Errorf("peer: malformed versions: %w", err)
	}
	if v.Server == "" {
		return "", "", a.stranger()
	}
	if v.Cluster == undecided {
		v.Cluster = ""
	}
	return v.Server, v.Cluster, nil
}

// Promote asks the leader to promote a learner. The context may carry the token of the user who
// wants it. Known errors are ErrMemberNotFound, ErrMemberNotLearner, ErrLearnerNotReady and
// ErrTimeout.
func (c *Client) Promote(ctx context.Context, url string, id cluster.ID) ([]cluster.Member, error) {
	head := http.Header{}
	if token := TokenFrom(ctx); token != "" {
		head.Set("Authorization", token)
	}
	a, err := c.ask(ctx, http.MethodPost, url, pathPromote+strconv.FormatUint(uint64(id), 10), head,
		nil)
	if err != nil {
		return nil, err
	}
	switch {
	case a.status == http.StatusOK:
		return parseMembers(a.body)
	case a.status == http.StatusRequestTimeout:
		return nil, wire.ErrTimeout
	case a.status == http.StatusNotFound:
		return nil, wire.ErrMemberNotFound
	case a.status == http.StatusPreconditionFailed && a.says(wire.ErrLearnerNotReady.Error()):
		return nil, wire.ErrLearnerNotReady
	case a.status == http.StatusPreconditionFailed && a.says(textNotLearner):
		return nil, wire.ErrMemberNotLearner
	}
	return nil, a.unexpected()
}

var protobufHead = http.Header{"Content-Type": {"application/protobuf"}}

var errUnknownPath = errors.New("peer: the member does not know this request")

// lease sends a request about a lease.
func (c *Client) lease(
	ctx context.Context, url, path string, head http.Header, body []byte,
) ([]byte, error) {
	a, err := c.ask(ctx, http.MethodPost, url, path, head, body)
	if err != nil {
		return nil, err
	}
	switch {
	case a.status == http.StatusOK:
		return a.body, nil
	case a.status == http.StatusRequestTimeout:
		return nil, wire.ErrTimeout
	case a.status == http.StatusNotFound && a.says(textNoLease):
		return nil, wire.ErrLeaseNotFound
	case a.status == http.StatusNotFound && path == pathManyLeases:
		return nil, errUnknownPath
	case a.says(textNotPrimary):
		return nil, wire.ErrNotPrimary
	}
	return nil, a.unexpected()
}

// TimeToLive asks the leader for the remaining time of a lease. It returns ErrLeaseNotFound if the
// lease does not exist.
func (c *Client) TimeToLive(
	ctx context.Context, url string, lease int64, keys bool,
) (*pb.LeaseTimeToLiveResponse, error) {
	body, err := proto.Marshal(&pb.LeaseTimeToLiveRequest{ID: lease, Keys: keys})
	if err != nil {
		return nil, err
	}
	b, err := c.singleLease(ctx, url, pathLeaseInternal, wrap(body))
	if err != nil {
		return nil, err
	}
	a := new(pb.LeaseTimeToLiveResponse)
	if b, err = unwrap(b); err == nil {
		err = proto.Unmarshal(b, a)
	}
	if err != nil || a.ID != lease {
		return nil, fmt.Errorf("peer: malformed answer about a lease")
	}
	return a, nil
}

// HashKV returns the member's hash of the keyspace at a revision. Known errors are ErrCompacted,
// ErrFutureRev and ErrClusterIDMismatch. compacted is the compact revision that the hash should
// have, nil for any; an etcd ignores it. A hash may take minutes: the context must limit the wait.
func (c *Client) HashKV(
	ctx context.Context, url string, clusterID cluster.ID, rev int64, compacted *int64,
) (*pb.HashKVResponse, error) {
	body, err := json.Marshal(hashRequest{rev})
	if err != nil {
		return nil, err
	}
	// A short request comes first, so that a member that hangs does not cost the long wait.
	if _, err := c.ask(ctx, http.MethodGet, url, pathVersion, nil, nil); err != nil {
		return nil, err
	}
	head := http.Header{headerCluster: {clusterID.String()}, "Content-Type": {"application/json"}}
	if compacted != nil {
		head.Set(headerCompacted, strconv.FormatInt(*compacted, 10))
	}
	a, err := c.askLong(ctx, http.MethodGet, url, pathHashKV, head, body)
	if err != nil {
		return nil, err
	}
	switch {
	case a.status == http.StatusOK && !a.ofMember(): // its hash would raise the alarm CORRUPT
		return nil, a.stranger()
	case a.status == http.StatusOK && a.head.Get(headerCluster) != clusterID.String():
		return nil, wire.ErrClusterIDMismatch // etcd 3.4 does not check who asks
	case a.status == http.StatusOK:
	case a.status == http.StatusBadRequest && a.says("mvcc: required revision has been compacted"):
		return nil, wire.ErrCompacted
	case a.status == http.StatusBadRequest &&
		a.says("mvcc: required revision is a future revision"):
		return nil, wire.ErrFutureRev
	case a.status == http.StatusPreconditionFailed && a.says(errOtherCluster.Error()):
		return nil, wire.ErrClusterIDMismatch
	default:
		return nil, a.unexpected()
	}
	var h hashResponse
	if err := json.Unmarshal(a.body, &h); err != nil {
		return nil, fmt.Errorf("peer: malformed hash: %w", err)
	}
	return &pb.HashKVResponse{Header: &pb.ResponseHeader{Revision: h.Header.Revision}, Hash: h.Hash,
		CompactRevision: h.CompactRevision, HashRevision: h.HashRevision}, nil
}

// DowngradeEnabled returns whether a downgrade is enabled.
func (c *Client) DowngradeEnabled(ctx context.Context, url string) (bool, error) {
	a, err := c.get(ctx, url, pathDowngrade)
	if err != nil {
		return false, err
	}
	enabled, err := strconv.ParseBool(string(a.body))
	if err != nil {
		return false, fmt.Errorf("peer: malformed answer about a downgrade: %.50q", a.body)
	}
	return enabled, nil
}
