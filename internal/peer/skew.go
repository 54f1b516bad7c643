package peer

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A member runs beside etcd, its own release and the previous one. The newer member refuses.

// errTooOld also reaches the log of the refused member, which shows 100 characters of it.
var errTooOld = errors.New("a member runs a cairn before " + buildinfo.Previous +
	": go through " + buildinfo.Previous + ", or stop all members to upgrade")

const (
	// lastUnnamed is the last release without headerRelease.
	lastUnnamed = "0.9.0"
	// firstVersion is the X-Server-Version of 0.1.0.
	firstVersion = "3.7.3"
	maxReport    = 1 << 20
)

// beforePrevious takes a text that is no version for a build of a newer program.
func beforePrevious(version string) bool {
	theirs, err := parseRelease(version)
	previous, _ := parseRelease(buildinfo.Previous)
	return err == nil && theirs.less(previous)
}

// unnamed reports whether the sender is a cairn that does not announce its release.
func (a abilities) unnamed() bool { return a.cairn && a.release == "" }

// tooOld reports whether the headers alone prove that the sender is older than the previous
// release.
func (a abilities) tooOld() bool {
	if a.unnamed() {
		return a.level < wire.Level4 || beforePrevious(lastUnnamed)
	}
	return a.cairn && beforePrevious(a.release)
}

// BesideUnnamed reports whether a peer runs 0.9.0, which does not announce its release.
func (t *Transport) BesideUnnamed() bool {
	for _, p := range *t.peers.Load() {
		if p.abilities().unnamed() && !p.temporary {
			return true
		}
	}
	return false
}

// checkRelease returns an error if a request for raft comes from a release that is too old.
func (t *Transport) checkRelease(h http.Header) error {
	a := abilitiesOf(h)
	from, _ := parseID(h.Get(headerFrom))
	if p := t.peer(from); a.tooOld() || (a.unnamed() && p != nil && p.refused.Load()) {
		return errTooOld
	}
	return nil
}

// checkStreamRelease is checkRelease for the response that begins a stream. It asks the peer if
// the headers leave a doubt.
func (p *peer) checkStreamRelease(u *url.URL, h http.Header) (err error) {
	a := abilitiesOf(h)
	old := a.tooOld()
	switch {
	case old:
	case a.unnamed(): // 0.5.0 to 0.9.0 send the same headers
		old = p.refused.Load()
		if reported := p.reportedRelease(u); reported != "" {
			old = beforePrevious(reported)
		}
	case a.etcd() && h.Get(headerVersion) == firstVersion:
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

// reportedRelease returns the release in the report of the peer, or "". A peer that does not tell
// it may be a busy member of the previous release, so it is not refused.
func (p *peer) reportedRelease(u *url.URL) string {
	var report struct {
		Release string `json:"release"`
	}
	_, body, _ := p.askAboutRelease(http.MethodPost, at(u, "/cairn/inspect/report"), "{}")
	if json.Unmarshal(body, &report) != nil {
		return ""
	}
	return report.Release
}

// isFirstRelease tells 0.1.0 from an etcd, with whose headers it begins a stream. Only the cairn
// knows this path, and misses the cluster ID.
func (p *peer) isFirstRelease(u *url.URL) (bool, error) {
	status, _, err := p.askAboutRelease(http.MethodGet, at(u, "/cairn/image"), "")
	return status == http.StatusPreconditionFailed, err
}

func (p *peer) askAboutRelease(method, url, question string) (status int, body []byte, _ error) {
	ctx, cancel := context.WithTimeout(p.ctx, p.t.cfg.DialTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(question))
	if err != nil {
		return 0, nil, err
	}
	resp, err := p.t.pipeline.RoundTrip(req)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxReport))
	return resp.StatusCode, body, err
}
