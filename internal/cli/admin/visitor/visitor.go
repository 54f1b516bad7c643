// Package visitor fetches the reports of the members for status, doctor and migrate.
package visitor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/survey"
)

// mostReport limits the size of a member's report, in bytes.
const mostReport = 4 << 20

// Visit asks one endpoint for its report.
func Visit(
	ctx context.Context, cfg *client.Config, endpoint string, limit time.Duration,
) survey.Visit {
	v := survey.Visit{Endpoint: endpoint}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	req, transport, err := pageRequest(ctx, cfg, endpoint, survey.Path)
	if err != nil {
		v.Err = err
		return v
	}
	defer transport.CloseIdleConnections()
	began := time.Now()
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		v.Err = behind(ctx, err, transport, req.URL)
		return v
	}
	defer func() { _ = resp.Body.Close() }()
	v.Took = time.Since(began)
	if resp.TLS != nil && len(resp.TLS.PeerCertificates) > 0 {
		v.CertEnds = resp.TLS.PeerCertificates[0].NotAfter
	}
	if v.Err = survey.JoinerError(resp); v.Err != nil {
		v.SpareOf = resp.Header.Get(survey.SpareHeader)
		return v
	}
	base, _ := Route(cfg, endpoint)
	if resp.StatusCode != http.StatusOK && answersProbes(ctx, transport, base) {
		v.Err = doctor.ErrPeerPort
		return v
	}
	if resp.StatusCode == http.StatusUnauthorized {
		v.Err = doctor.ErrNoUser
		if name, _ := tlsfiles.ClientName(cfg.TLS); name != "" && resp.TLS != nil {
			v.Err = fmt.Errorf("%w: %q", doctor.ErrCertificateUser, name)
		}
		if req.Header.Get("Authorization") != "" {
			v.Err = doctor.ErrWrongUser
		}
		return v
	}
	if resp.StatusCode == http.StatusTooManyRequests {
		v.Err = errors.New("the member has too many logins to check: try again in 5 s")
		return v
	}
	if resp.StatusCode == http.StatusNotFound {
		v.Report, v.Err = ReportOfEtcd(ctx, cfg, endpoint)
		return v
	}
	if resp.StatusCode != http.StatusOK {
		v.Err = fmt.Errorf("the endpoint answers %s: is it a cairn server?", resp.Status)
		v.Err = behind(ctx, v.Err, transport, req.URL)
		return v
	}
	b, err := io.ReadAll(io.LimitReader(resp.Body, mostReport))
	if err != nil {
		v.Err = err
		return v
	}
	r := &survey.Report{}
	if v.Err = json.Unmarshal(b, r); v.Err == nil {
		v.Report = r
		v.ClockLag = began.Add(v.Took / 2).Sub(r.Now)
	}
	return v
}

// pageRequest returns the request for a page of a member, and a transport that reaches it.
func pageRequest(
	ctx context.Context, cfg *client.Config, endpoint, path string,
) (*http.Request, *http.Transport, error) {
	base, dial := Route(cfg, endpoint)
	url := strings.TrimSuffix(base, "/") + path
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, nil, err
	}
	// Credentials for a TLS connection must not be sent without TLS.
	if req.URL.Scheme == "https" || cfg.TLS == nil {
		identify(req, cfg)
	}
	return req, &http.Transport{TLSClientConfig: tlsfiles.Current(cfg.TLS), DialContext: dial}, nil
}

// identify adds the credentials to a request. While authentication is on, members send reports only
// to users.
func identify(r *http.Request, cfg *client.Config) {
	if cfg.Token != "" {
		r.Header.Set("Authorization", "Bearer "+cfg.Token)
	} else if cfg.Username != "" {
		r.SetBasicAuth(cfg.Username, cfg.Password)
	}
}

// RoleOf names the role of a member in a table.
func RoleOf(r *survey.Report) string {
	switch {
	case r.IsLeader:
		return "leader"
	case r.Learner:
		return "learner"
	}
	return "follower"
}
