package peer

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
)

// A member runs beside etcd, its own release and the previous one. The newer member refuses.

// errTooOld also reaches the log of the refused member, which shows 100 characters of it.
// 0.9.0 is the last release that runs beside all earlier ones.
var errTooOld = errors.New("a member runs a cairn before " + buildinfo.Previous +
	": go through each release from 0.9.0, or stop all members")

// firstVersion is the X-Server-Version of 0.1.0.
const firstVersion = "3.7.3"

// beforePrevious takes a text that is no version for a build of a newer program.
func beforePrevious(version string) bool {
	theirs, err := parseRelease(version)
	previous, _ := parseRelease(buildinfo.Previous)
	return err == nil && theirs.less(previous)
}

// tooOld reports whether the headers alone prove that the sender is older than the previous
// release. Only such a cairn does not announce its release.
func (a abilities) tooOld() bool {
	return a.cairn && (a.release == "" || beforePrevious(a.release))
}

// checkRelease returns an error if a request for raft comes from a release that is too old.
func checkRelease(h http.Header) error {
	if abilitiesOf(h).tooOld() {
		return errTooOld
	}
	return nil
}

// checkStreamRelease is checkRelease for the response that begins a stream. It asks the peer if
// the headers leave a doubt.
func (p *peer) checkStreamRelease(u *url.URL, h http.Header) (err error) {
	a := abilitiesOf(h)
	old := a.tooOld()
	if a.etcd() && h.Get(headerVersion) == firstVersion {
		old, err = p.isFirstRelease(u)
	}
	p.refused.Store(old)
	if !old {
		return err
	}

	p.closeStreams()
	p.t.problems.Warn("refused another member", "remote-peer-id", p.id.String(),
		"error", errTooOld.Error())
	return errTooOld
}

// isFirstRelease tells 0.1.0 from an etcd, with whose headers it begins a stream. Only the cairn
// knows this path, and misses the cluster ID.
func (p *peer) isFirstRelease(u *url.URL) (bool, error) {
	ctx, cancel := context.WithTimeout(p.ctx, p.t.cfg.DialTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at(u, "/cairn/image"), nil)
	if err != nil {
		return false, err
	}
	resp, err := p.t.pipeline.RoundTrip(req)
	if err != nil {
		return false, err
	}
	defer func() { _ = resp.Body.Close() }()
	return resp.StatusCode == http.StatusPreconditionFailed, nil
}
