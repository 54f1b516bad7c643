package v2client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	mostRedirects = 10
	mostAnswer    = 1 << 30 // largest response in bytes; a recursive listing must fit in memory
)

const (
	formType = "application/x-www-form-urlencoded"
	jsonType = "application/json"
)

// request is one request, independent of the endpoint.
type request struct {
	method      string
	path        string
	query       url.Values
	body        string
	hasBody     bool
	contentType string
	shown       string // the body without passwords for Trace, if it has any

	once  bool // do not repeat it if the server may have received it
	waits bool // the response may take any time
}

// response is the response of an endpoint.
type response struct {
	status int
	header http.Header
	body   []byte
}

// unable returns an error if the response means that this endpoint cannot serve the request. The
// client then tries another one.
func (r *response) unable(endpoint *url.URL) error {
	switch {
	case r.status == http.StatusInternalServerError || r.status == http.StatusServiceUnavailable:
		return fmt.Errorf("client: etcd member %s has no leader", endpoint)
	case r.status/100 == 5:
		return fmt.Errorf("client: etcd member %s returns server error [%s]", endpoint,
			http.StatusText(r.status))
	}
	return nil
}

// ask sends a request to an endpoint and follows redirects.
func (c *Client) ask(ctx context.Context, endpoint *url.URL, r *request) (*response, error) {
	u := *endpoint
	u.Path = strings.TrimSuffix(u.Path, "/") + r.path
	u.RawPath = ""
	u.RawQuery = r.query.Encode()
	to := &u
	allow := c.cfg.CheckRedirect
	if allow == nil {
		allow = func(via int) error {
			if via > mostRedirects {
				return ErrTooManyRedirects
			}
			return nil
		}
	}
	for via := 1; ; via++ {
		resp, err := c.send(ctx, endpoint, to, r)
		if err != nil {
			return nil, err
		}
		if resp.status/100 != 3 {
			return resp, nil
		}
		if err := allow(via); err != nil {
			return nil, err
		}
		location := resp.header.Get("Location")
		if location == "" {
			return nil, errors.New("client: redirected without a location")
		}
		if to, err = to.Parse(location); err != nil {
			return nil, fmt.Errorf("client: redirected to an invalid location: %w", err)
		}
	}
}

// send sends a request to a URL and reads the response.
func (c *Client) send(ctx context.Context, endpoint, to *url.URL, r *request) (*response, error) {
	whole := ctx
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := func() bool { return true }
	if !r.waits && c.cfg.HeaderTimeout > 0 {
		late := time.AfterFunc(c.cfg.HeaderTimeout, func() {
			cancel(&headerTimeout{endpoint.String()})
		})
		defer late.Stop()
		stop = late.Stop
	}
	req, err := http.NewRequestWithContext(ctx, r.method, to.String(), nil)
	if err != nil {
		return nil, err
	}
	if r.hasBody {
		req.Body = io.NopCloser(strings.NewReader(r.body))
		req.ContentLength = int64(len(r.body))
		req.GetBody = func() (io.ReadCloser, error) {
			return io.NopCloser(strings.NewReader(r.body)), nil
		}
	}
	if r.contentType != "" {
		req.Header.Set("Content-Type", r.contentType)
	}
	// Credentials for an https endpoint must not be sent without TLS.
	if c.cfg.Username != "" && (to.Scheme == "https" || endpoint.Scheme != "https") {
		req.SetBasicAuth(c.cfg.Username, c.cfg.Password)
	}
	if c.cfg.Trace != nil {
		shown := r.shown
		if shown == "" {
			shown = r.body
		}
		c.cfg.Trace(Sent{r.method, to.String(), shown, r.hasBody})
	}
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return nil, why(whole, ctx, err)
	}
	defer resp.Body.Close()
	if !stop() {
		return nil, why(whole, ctx, context.Canceled)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, mostAnswer+1))
	if err != nil {
		return nil, why(whole, ctx, err)
	}
	if len(body) > mostAnswer {
		return nil, fmt.Errorf("client: the answer of %s has more than %d bytes", endpoint,
			mostAnswer)
	}
	return &response{resp.StatusCode, resp.Header, body}, nil
}

// why returns the cause of an error: the caller has given up, the endpoint was too slow, or the
// error itself.
func why(whole, ctx context.Context, err error) error {
	if whole.Err() != nil {
		return whole.Err()
	}
	var late *headerTimeout
	if errors.As(context.Cause(ctx), &late) {
		return late
	}
	return err
}
