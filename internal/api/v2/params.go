package v2

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/state/v2tree"
	"github.com/cairn-kv/cairn/internal/wire"
)

// keyRequest is a parsed request for /v2/keys (v2-http.md section 3).
type keyRequest struct {
	method string
	path   string // path of the node
	asSent string // path after /v2/keys as the client has sent it; permissions refer to it

	value     string
	prevValue string
	prevIndex uint64
	waitIndex uint64
	recursive bool
	sorted    bool
	wait      bool
	dir       bool
	quorum    bool
	stream    bool
	noValue   bool
	refresh   bool
	prevExist *bool
	ttl       *uint64 // in seconds; nil for none
	// time of the request, and the expiration that ttl leads to, in nanoseconds of unix time
	at      int64
	expires int64
}

const (
	// defaultForm is the size of the largest form, in bytes, if MaxForm is 0.
	defaultForm = 10 << 20
	// maxTTL is the largest time to live in seconds that fits into an expiration. Larger ones are
	// rejected (P-32).
	maxTTL = 9_223_372_036
)

// refusal is an error that is found before the tree is read, so it has no index.
type refusal struct {
	code  int
	cause string
}

func (r *refusal) Error() string { return fmt.Sprintf("v2: code %d (%s)", r.code, r.cause) }

// params has the parameters of the form and the query, in this order. The first one of a name
// counts.
type params []param

type param struct {
	name  string
	value string
}

func (p params) get(name string) (string, bool) {
	for i := range p {
		if p[i].name == name {
			return p[i].value, true
		}
	}
	return "", false
}

// maxParams bounds the parameters of a plain text. Only a dozen have a meaning, and they are
// searched one by one.
const maxParams = 64

// plainParams reports whether an encoded text is short and has no escapes.
func plainParams(s string) bool {
	return !strings.ContainsAny(s, "%+;") && strings.Count(s, "&") <= maxParams
}

// parseParams appends the parameters of a plain text, with the same result as url.ParseQuery.
func parseParams(p params, s string) params {
	for s != "" {
		var pair string
		pair, s, _ = strings.Cut(s, "&")
		if pair != "" {
			name, value, _ := strings.Cut(pair, "=")
			p = append(p, param{name, value})
		}
	}
	return p
}

func paramsOf(values url.Values) (p params) {
	for name, v := range values { // in any order: each name occurs once
		p = append(p, param{name, v[0]})
	}
	return p
}

func invalid(code int, format string, args ...any) error {
	return &refusal{code, fmt.Sprintf(format, args...)}
}

func (p params) number(name string) (uint64, error) {
	s, ok := p.get(name)
	if !ok {
		return 0, nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, invalid(codeIndexNaN, "invalid value for %q", name)
	}
	return n, nil
}

func (p params) flag(name string) (bool, error) {
	s, ok := p.get(name)
	if !ok {
		return false, nil
	}
	b, err := strconv.ParseBool(s)
	if err != nil {
		return false, invalid(codeInvalidField, "invalid value for %q", name)
	}
	return b, nil
}

// maybe returns a flag, or nil if it is not set.
func (p params) maybe(name string) (*bool, error) {
	s, ok := p.get(name)
	if !ok {
		return nil, nil
	}
	b, err := strconv.ParseBool(s)
	if err != nil {
		return nil, invalid(codeInvalidField, "invalid value for %s", name)
	}
	return &b, nil
}

const formType = "application/x-www-form-urlencoded"

// readParams reads query and form with the same result as net/http, whose error texts clients
// see. Only PUT and POST have a form, and only with the content type of a form. Plain text is
// parsed without net/http, which would create maps.
func readParams(r *http.Request) (params, error) {
	withForm, kind := r.Method == http.MethodPut ||
		r.Method == http.MethodPost, r.Header.Get("Content-Type")
	if !plainParams(r.URL.RawQuery) || withForm && kind != "" && kind != formType {
		if err := r.ParseForm(); err != nil {
			return nil, badForm(err)
		}
		return paramsOf(r.Form), nil
	}
	if !withForm || kind == "" {
		return parseParams(make(params, 0, 4), r.URL.RawQuery), nil
	}
	b, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, badForm(err)
	}
	p, form := make(params, 0, 8), wire.BytesString(b)
	if plainParams(form) {
		p = parseParams(p, form)
	} else {
		values, err := url.ParseQuery(form)
		if err != nil {
			return nil, invalid(codeInvalidForm, "%v", err)
		}
		p = paramsOf(values)
	}
	return parseParams(p, r.URL.RawQuery), nil
}

// badForm returns the error for an invalid form.
func badForm(err error) error {
	if _, long := errors.AsType[*http.MaxBytesError](err); long {
		return invalid(codeInvalidForm, "http: POST too large")
	}
	return invalid(codeInvalidForm, "%v", err)
}

// parseKeyRequest checks a request in the order of v2-http.md section 3.4. Times to live start at
// now.
func parseKeyRequest(r *http.Request, now func() time.Time) (*keyRequest, error) {
	p, err := readParams(r)
	if err != nil {
		return nil, err
	}
	at := now()
	rest, ok := strings.CutPrefix(r.URL.Path, access.KeysPath)
	if !ok {
		return nil, invalid(codeInvalidForm, "incorrect key prefix")
	}
	q := &keyRequest{method: r.Method, asSent: rest, path: v2tree.Clean(rest), at: at.UnixNano()}
	if q.prevIndex, err = p.number("prevIndex"); err != nil {
		return nil, err
	}
	if q.waitIndex, err = p.number("waitIndex"); err != nil {
		return nil, err
	}
	for _, f := range []struct {
		name string
		to   *bool
	}{{"recursive", &q.recursive}, {"sorted", &q.sorted}, {"wait", &q.wait}, {"dir", &q.dir},
		{"quorum", &q.quorum}, {"stream", &q.stream}} {
		if *f.to, err = p.flag(f.name); err != nil {
			return nil, err
		}
	}
	if q.wait && r.Method != http.MethodGet {
		return nil, invalid(codeInvalidField, `"wait" can only be used with GET requests`)
	}
	if v, ok := p.get("prevValue"); ok {
		if v == "" {
			return nil, invalid(codePrevValueRequired, `"prevValue" cannot be empty`)
		}
		q.prevValue = v
	}
	if q.noValue, err = p.flag("noValueOnSuccess"); err != nil {
		return nil, err
	}
	if err := q.parseTTL(p, at); err != nil {
		return nil, err
	}
	if q.prevExist, err = p.maybe("prevExist"); err != nil {
		return nil, err
	}
	refresh, err := p.maybe("refresh")
	if err != nil {
		return nil, err
	}
	q.value, _ = p.get("value")
	if refresh != nil && *refresh {
		q.refresh = true
		switch {
		case q.value != "":
			return nil, invalid(codeRefreshValue, "A value was provided on a refresh")
		case q.ttl == nil:
			return nil, invalid(codeRefreshTTL, "No TTL value set")
		}
	}
	return q, nil
}

// parseTTL turns a time to live into an expiration. An empty one means none, and 0 expires at
// once.
func (q *keyRequest) parseTTL(p params, at time.Time) error {
	s, ok := p.get("ttl")
	if !ok || s == "" {
		return nil
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil || n > maxTTL {
		return invalid(codeTTLNaN, `invalid value for "ttl"`)
	}
	q.ttl = &n
	if seconds := int64(n); at.Unix() <= maxTTL-seconds {
		q.expires = at.Add(time.Duration(seconds) * time.Second).UnixNano()
	} else {
		return invalid(codeTTLNaN, `invalid value for "ttl"`)
	}
	return nil
}
