package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire/v2client"
)

// More errors of a discovery URL.
var (
	ErrDuplicateName = errors.New("discovery: found duplicate name")
	ErrBadEndpoint   = errors.New("discovery: bad discovery endpoint")
	ErrInvalidURL    = errors.New("discovery: invalid URL")
)

const (
	requestWithin = 10 * time.Second
	// timeout for one change: servers end long requests by themselves; after it, the members are
	// read again
	waitWithin   = time.Minute
	mostAnswer   = 4 << 20           // maximum bytes of a response
	longestPause = 256 * time.Second // between two attempts
)

// Error codes of the v2 API.
const (
	codeKeyNotFound = 100
	codeNodeExist   = 105
	codeRaft        = 300 // and above: the cluster cannot answer at the moment
	codeCleared     = 401
)

// Token is a discovery URL. It names a directory in the v2 keyspace of another cluster. The members
// of a new cluster register there, and wait until all of them have registered (v2-http.md section
// 17).
type Token struct {
	URL    string
	Proxy  string // HTTP proxy for the requests; "" for none
	Logger *slog.Logger
	// Pause waits between attempt n and the next one. nil stands for a pause of 2^n seconds, at
	// most 256.
	Pause func(ctx context.Context, n int) error
}

// Join registers a member, with its name and URLs in the form name=url,..., and waits until the
// cluster is complete. It returns the first members in the form of --initial-cluster.
func (t *Token) Join(ctx context.Context, id cluster.ID, urls string) (string, error) {
	return t.run(ctx, &registering{Token: t, id: id.String(), urls: urls})
}

// Members waits until the cluster is complete. It does not register a member.
func (t *Token) Members(ctx context.Context) (string, error) {
	return t.run(ctx, &registering{Token: t})
}

func (t *Token) run(ctx context.Context, r *registering) (string, error) {
	u, err := url.Parse(t.URL)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return "", fmt.Errorf("discovery: %q is not a discovery URL: expected http://HOST:PORT/v2/keys/PATH", t.URL)
	}
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	if t.Proxy != "" {
		proxy := t.Proxy
		if !strings.Contains(proxy, "://") {
			proxy = "http://" + proxy
		}
		through, err := url.Parse(proxy)
		if err != nil {
			return "", fmt.Errorf("discovery: proxy %q is not a URL: %w", t.Proxy, err)
		}
		transport.Proxy = http.ProxyURL(through)
	}
	if err := r.connect(transport); err != nil {
		return "", err
	}
	pause := t.Pause
	if pause == nil {
		pause = doubling
	}
	for n := 1; ; n++ {
		s, err := r.try(ctx)
		var again *transientError
		if !errors.As(err, &again) || ctx.Err() != nil {
			return s, err
		}
		t.Logger.Warn("discovery: the service does not answer; trying again", "url", t.URL, "error", err.Error())
		if err := pause(ctx, n); err != nil {
			return "", err
		}
	}
}

func doubling(ctx context.Context, n int) error {
	return clock.Sleep(ctx, clock.Backoff(time.Second, longestPause, n))
}

// transientError is an error of a request that may succeed if it is sent again.
type transientError struct{ error }

func (e *transientError) Unwrap() error { return e.error }

// registering is one use of a Token: by a member that registers, or by a process that only reads.
type registering struct {
	*Token
	keys *v2client.Client
	id   string // ID of the member; "" if the process only reads
	urls string
	mine bool // this member has registered
}

func (r *registering) try(ctx context.Context) (string, error) {
	size, err := r.size(ctx)
	if err != nil {
		return "", err
	}
	members, _, err := r.members(ctx)
	if err != nil {
		return "", err
	}
	if r.id != "" {
		if err := r.register(ctx, members, size); err != nil {
			return "", err
		}
	}
	for {
		members, index, err := r.members(ctx)
		if err != nil {
			return "", err
		}
		if r.id != "" {
			at := slices.IndexFunc(members, r.own)
			if at < 0 || at >= size {
				return "", ErrFull
			}
		}
		if len(members) >= size {
			return joined(members[:size])
		}
		r.Logger.Info("discovery: waiting for other members", "found", len(members), "needed", size-len(members))
		if err := r.await(ctx, "", index+1); err != nil {
			return "", err
		}
	}
}

type node = *v2client.Node

func (r *registering) own(n node) bool { return path.Base(n.Key) == r.id }

// register adds this member, and waits until the server that answers has applied the change.
func (r *registering) register(ctx context.Context, members []node, size int) error {
	if r.mine {
		return nil
	}
	switch known := slices.ContainsFunc(members, r.own); {
	case known:
		return fmt.Errorf("%w: member %s has registered before, and its data is gone", ErrDuplicate, r.id)
	case len(members) >= size:
		return ErrFull
	}
	limited, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	a, err := r.keys.Set(limited, r.id, r.urls, v2client.SetOptions{PrevExist: v2client.Absent})
	if code(err) == codeNodeExist {
		return fmt.Errorf("%w: member %s has registered before", ErrDuplicate, r.id)
	} else if err != nil {
		return r.failure(err)
	}
	r.mine = true
	return r.await(ctx, "/"+r.id, a.Node.CreatedIndex)
}

// size returns the number of members that the cluster needs.
func (r *registering) size(ctx context.Context) (int, error) {
	a, err := r.get(ctx, "_config/size")
	if code(err) == codeKeyNotFound {
		return 0, ErrSizeNotFound
	} else if err != nil {
		return 0, r.failure(err)
	}
	n, err := strconv.ParseUint(a.Node.Value, 10, 32)
	if err != nil || n == 0 || n > mostMembers {
		return 0, fmt.Errorf("%w: %q", ErrBadSize, a.Node.Value)
	}
	return int(n), nil
}

// members returns the registered members, in the order in which they registered, and the index of
// this state.
func (r *registering) members(ctx context.Context) ([]node, uint64, error) {
	a, err := r.get(ctx, "")
	if err != nil {
		return nil, 0, r.failure(err)
	}
	out := slices.DeleteFunc(a.Node.Nodes, func(n node) bool {
		return n == nil || path.Base(n.Key) == "_config"
	})
	slices.SortFunc(out, func(a, b node) int { return cmp.Compare(a.CreatedIndex, b.CreatedIndex) })
	return out, a.Index, nil
}

// await waits for a change at or after the index. It may also return without a change.
func (r *registering) await(ctx context.Context, key string, index uint64) error {
	limited, cancel := context.WithTimeout(ctx, waitWithin)
	defer cancel()
	w := r.keys.Watch(key, v2client.WatchOptions{FromIndex: index, Recursive: true})
	_, err := w.Next(limited)
	if err == nil || code(err) == codeCleared || limited.Err() != nil && ctx.Err() == nil {
		return nil
	}
	return r.failure(err)
}

// joined returns the registered members as one list.
func joined(members []node) (string, error) {
	var parts []string
	names := map[string]bool{}
	for _, m := range members {
		first := ""
		for _, pair := range strings.FieldsFunc(m.Value, func(c rune) bool {
			return c == ',' || c == '&'
		}) {
			name, u, ok := strings.Cut(pair, "=")
			parsed, err := url.Parse(u)
			if !ok || name == "" || err != nil || parsed.Host == "" {
				return "", fmt.Errorf("%w: member %s has registered as %q", ErrInvalidURL,
					path.Base(m.Key), m.Value)
			}
			first = name
			parts = append(parts, pair)
		}
		switch {
		case first == "":
			return "", fmt.Errorf("%w: member %s has registered as %q", ErrInvalidURL,
				path.Base(m.Key), m.Value)
		case names[first]:
			return "", fmt.Errorf("%w: %q", ErrDuplicateName, first)
		}
		names[first] = true
	}
	return strings.Join(parts, ","), nil
}

// connect makes the client. The directory of the token is the root of its keys.
func (r *registering) connect(transport http.RoundTripper) error {
	c, err := v2client.New(v2client.Config{Endpoints: []string{r.URL},
		Transport: bounded{&http.Client{Transport: transport}}})
	if err == nil {
		r.keys = c.Below("")
	}
	return err
}

// bounded limits the size of responses. Its client sends the user and the password of a URL.
type bounded struct{ client *http.Client }

func (b bounded) RoundTrip(q *http.Request) (*http.Response, error) {
	resp, err := b.client.Do(q)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, mostAnswer)
	}
	return resp, err
}

// code returns the error code of the v2 API, or 0.
func code(err error) int {
	if e, ok := errors.AsType[*v2client.Error](err); ok {
		return e.Code
	}
	return 0
}

// failure decides whether a failed request is worth another attempt.
func (r *registering) failure(err error) error {
	e, refused := errors.AsType[*v2client.Error](err)
	switch {
	case errors.Is(err, v2client.ErrInvalidJSON) || refused && e.Code == 0:
		return fmt.Errorf("%w: %s gives no response of the v2 API", ErrBadEndpoint, r.URL)
	case refused && e.Code < codeRaft:
		return fmt.Errorf("discovery: the service answers %w", err)
	}
	return &transientError{fmt.Errorf("discovery: %w", err)}
}

func (r *registering) get(ctx context.Context, key string) (*v2client.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	return r.keys.Get(ctx, key, v2client.GetOptions{})
}
