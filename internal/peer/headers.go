package peer

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// The headers of requests between members, spelled as net/http does.
const (
	headerFrom       = "X-Server-From"
	headerVersion    = "X-Server-Version"
	headerMinVersion = "X-Min-Cluster-Version"
	headerCluster    = "X-Etcd-Cluster-Id"
	headerTo         = "X-Raft-To"
	headerPeerURLs   = "X-Peerurls"
	// headerLevel is a header of cairn. It has the protocol level of the sender.
	headerLevel = "X-Cairn-Level"
	// headerRelease is a header of cairn. It has the release of the sender.
	headerRelease = "X-Cairn-Release"
	// headerV2 is a header of cairn. Each release sends it with its requests.
	headerV2 = "X-Cairn-V2"
	// headerCalls is a header of cairn. The sender of a stream takes calls in this protocol.
	headerCalls = "X-Cairn-Calls"
	// headerCompacted is a header of cairn. The sender needs a hash with this compact revision.
	headerCompacted = "X-Cairn-Compacted"
)

// Members send these texts when they refuse a connection.
var (
	errIncompatible = errors.New("incompatible version")
	errOtherCluster = errors.New("cluster ID mismatch")
	errRemoved      = errors.New("the member has been permanently removed from the cluster")
	errNotKnown     = errors.New("peer does not know this member yet")
	errOtherMember  = errors.New("another member listens at the address of this peer")
)

// release is the part of a version that decides whether two members can work together.
type release struct {
	major uint64
	minor uint64
}

// parseRelease parses a version. Members that send no version have version 2.0.
func parseRelease(s string) (release, error) {
	if s == "" {
		return release{2, 0}, nil
	}
	core, _, _ := strings.Cut(s, "+")
	core, _, _ = strings.Cut(core, "-")
	parts := strings.Split(core, ".")
	if len(parts) != 3 {
		return release{}, fmt.Errorf("peer: malformed version %q", s)
	}
	var n [3]uint64
	for i, p := range parts {
		v, err := strconv.ParseUint(p, 10, 32)
		if err != nil {
			return release{}, fmt.Errorf("peer: malformed version %q", s)
		}
		n[i] = v
	}
	return release{n[0], n[1]}, nil
}

func (r release) less(o release) bool {
	return r.major < o.major || r.major == o.major && r.minor < o.minor
}

// identity is what a member sends about itself with every request.
type identity struct {
	id      cluster.ID
	cluster cluster.ID
	version release
	min     release
	head    http.Header // headers for requests; never changed
}

func newIdentity(cfg *Config) (*identity, error) {
	me := &identity{id: cfg.ID, cluster: cfg.ClusterID}
	var err error
	if me.version, err = parseRelease(cfg.Version); err != nil {
		return nil, err
	}
	if me.min, err = parseRelease(cfg.MinClusterVersion); err != nil {
		return nil, err
	}
	me.head = http.Header{
		headerFrom: {cfg.ID.String()}, headerVersion: {cfg.Version},
		headerMinVersion: {cfg.MinClusterVersion},
		headerCluster:    {cfg.ClusterID.String()},
	}
	for _, h := range announcement {
		me.head.Set(h[0], h[1])
	}
	if len(cfg.PeerURLs) > 0 {
		me.head.Set(headerPeerURLs, strings.Join(cfg.PeerURLs, ","))
	}
	return me, nil
}

// compatible returns an error if the sender's version or cluster does not match this member's.
func (me *identity) compatible(h http.Header) error {
	server, err1 := parseRelease(h.Get(headerVersion))
	lowest, err2 := parseRelease(h.Get(headerMinVersion))
	if err1 != nil || err2 != nil || server.less(me.min) || me.version.less(lowest) {
		return errIncompatible
	}
	if h.Get(headerCluster) != me.cluster.String() {
		return errOtherCluster
	}
	return nil
}

// parseID parses an ID from a path or a header.
func parseID(s string) (cluster.ID, error) {
	v, err := strconv.ParseUint(s, 16, 64)
	return cluster.ID(v), err
}

// maxURLs limits the number of URLs of one peer.
const maxURLs = 64

// parseURLs parses peer URLs. It leaves out URLs that cannot be dialed.
func parseURLs(list []string) (out []*url.URL) {
	for _, s := range list {
		u, err := url.Parse(s)
		if err != nil || u.Host == "" ||
			!slices.Contains([]string{"http", "https", "unix", "unixs"}, u.Scheme) {
			continue
		}
		if out = append(out, &url.URL{Scheme: u.Scheme, Host: u.Host}); len(out) == maxURLs {
			break
		}
	}
	return out
}
