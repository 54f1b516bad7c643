package peer

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
)

// Anything can answer at a peer URL: a web server that has got the address, or a proxy on the way.
// Its statuses must not count as those of a member (docs/format/peer.md). Each etcd and each cairn
// names its cluster in all responses to raft's requests.

// The doctor looks for these texts in the errors of a report.
const (
	textStranger = "no member answers"
	textProxy    = "through the proxy"
)

// textSecret is in the response of a member whose cluster has a secret that the caller lacks.
const textSecret = "--cluster-secret-file"

// answer is a response at a peer URL.
type answer struct {
	status int
	head   http.Header
	body   []byte
	scheme string
	host   string // that was asked
	proxy  string // that was used, if any
}

func (r *transports) answerOf(req *http.Request, resp *http.Response) answer {
	return answer{status: resp.StatusCode, head: resp.Header, host: req.URL.Host,
		scheme: req.URL.Scheme, proxy: r.proxyOf(req)}
}

// proxyOf returns the address of the proxy that the environment sets for a request, or "". It
// leaves out the password.
func (r *transports) proxyOf(req *http.Request) string {
	if r.tcp.Proxy == nil {
		return ""
	}
	u, err := r.tcp.Proxy(req) // it is nil for the schemes of Unix sockets
	if err != nil || u == nil {
		return ""
	}
	return u.Host
}

// viaProxy adds to an error that a proxy was on the way.
func viaProxy(err error, proxy string) error {
	if proxy == "" {
		return err
	}
	if refused(err) { // by the proxy: the member may well be up
		err = errors.New(err.Error())
	}
	return fmt.Errorf("%w (%s %s of HTTP_PROXY or HTTPS_PROXY: add the members to NO_PROXY)",
		err, textProxy, proxy)
}

func (a answer) says(text string) bool { return bytes.Contains(a.body, []byte(text)) }

// ofMember reports whether a member of any cluster has answered, on a path that names the cluster.
func (a answer) ofMember() bool { return a.head.Get(headerCluster) != "" }

func (a answer) lacksSecret() bool {
	return a.status == http.StatusUnauthorized && a.says(textSecret)
}

// unexpected returns the error for a status that the client does not know.
func (a answer) unexpected() error {
	err := fmt.Errorf("peer: unexpected answer %d: %.200q", a.status, bytes.TrimSpace(a.body))
	if a.ofMember() {
		return err
	}
	return viaProxy(err, a.proxy)
}

// stranger returns the error for an answer that is not that of a member.
func (a answer) stranger() error {
	return viaProxy(fmt.Errorf("peer: %s at %s, but something else, with status %d: %.100q",
		textStranger, a.host, a.status, bytes.TrimSpace(a.body)), a.proxy)
}

// refusal evaluates the answer to a request of raft. It returns nil for a success, which only a
// member of the cluster can report. errRemoved needs that member's exact words, too.
func (me *identity) refusal(a answer) error {
	ours := a.head.Get(headerCluster) == me.cluster.String()
	switch {
	case !ours && (a.status == http.StatusServiceUnavailable || a.lacksSecret()):
		return a.unexpected() // a member says these before it looks at the request
	case a.ofMember() && a.status == http.StatusPreconditionFailed:
		return precondition(a.body)
	case !ours:
		return a.stranger()
	case a.status/100 == 2:
		return nil
	case a.says(textMismatch): // an etcd says so with 403
		return errOtherMember
	case a.status == http.StatusForbidden && a.says(textRemoved),
		a.status == http.StatusGone && a.says(textRemovedStream):
		return errRemoved
	}
	return a.unexpected()
}

// judge is refusal, and acts on a removal.
func (p *peer) judge(a answer) error {
	err := p.t.me.refusal(a)
	if errors.Is(err, errRemoved) && p.expelled.CompareAndSwap(false, true) {
		p.claimRemoval(a)
	}
	return err
}
