package v2proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/base/durable"
)

const (
	askWithin = 10 * time.Second // timeout for one peer
	// While no member is known, the list is updated every retryInterval, unless the usual interval
	// is shorter than slowRefresh.
	retryInterval = time.Second
	slowRefresh   = 30 * time.Second
)

// endpoint is a client URL of a member. After a failure it gets no requests for a while.
type endpoint struct {
	url  *url.URL
	back time.Time // time from which it gets requests again; zero if it gets them now
}

// endpoints has the known endpoints in the order in which they are tried.
type endpoints struct {
	cfg   Config
	mu    sync.Mutex
	peers []string
	list  []*endpoint
}

// known is the content of the file of peers.
type known struct{ PeerURLs []string }

// Known reads the peers that an earlier run of the proxy has stored. There are none if the file
// does not exist.
func Known(file string) ([]string, error) {
	b, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var k known
	if err := json.Unmarshal(b, &k); err != nil {
		return nil, fmt.Errorf("proxy: %s is not a valid peers file: %w", file, err)
	}
	return k.PeerURLs, nil
}

func newEndpoints(cfg Config) (*endpoints, error) {
	peers, err := Known(cfg.File)
	if err != nil {
		return nil, err
	}
	if len(peers) == 0 {
		peers = cfg.Peers
	}
	if len(peers) == 0 {
		return nil, errors.New("proxy: no peer URLs to get the member list from")
	}
	return &endpoints{cfg: cfg, peers: peers}, nil
}

// available returns the endpoints to try, in order.
func (e *endpoints) available() (out []*endpoint) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	for _, x := range e.list {
		if !x.back.After(now) {
			out = append(out, x)
		}
	}
	return out
}

func (e *endpoints) failed(x *endpoint) {
	e.mu.Lock()
	defer e.mu.Unlock()
	x.back = time.Now().Add(e.cfg.FailureWait)
}

// update refreshes the list until the context ends.
func (e *endpoints) update(ctx context.Context) {
	for {
		wait := e.cfg.RefreshInterval
		if wait >= slowRefresh && len(e.available()) == 0 {
			wait = retryInterval
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		e.refresh(ctx)
	}
}

// refresh asks one peer after the other until one answers. All endpoints get requests again, in a
// new random order, so that many proxies spread their load.
func (e *endpoints) refresh(ctx context.Context) {
	clients, peers, err := e.ask(ctx)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		e.cfg.Logger.Warn("failed to get the member list", "error", err.Error())
	}
	var list []*endpoint
	for _, c := range clients {
		u, err := url.Parse(c)
		switch {
		case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
			e.cfg.Logger.Warn("ignoring a member's client URL that is not an HTTP URL", "url", c)
		case slices.Contains(e.cfg.Own, u.Scheme+"://"+u.Host):
			e.cfg.Logger.Error("ignoring a member's client URL that leads back to this proxy, because requests would loop forever", "url", c)
		default:
			list = append(list, &endpoint{url: u})
		}
	}
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	if e.cfg.Changed != nil {
		urls := make([]string, len(list))
		for i, x := range list {
			urls[i] = x.url.String()
		}
		e.cfg.Changed(urls)
	}
	e.mu.Lock()
	e.list = list
	if len(peers) > 0 {
		e.peers = peers
	}
	e.mu.Unlock()
	if len(peers) > 0 {
		if err := e.keep(peers); err != nil {
			e.cfg.Logger.Warn("failed to save the peer list", "file", e.cfg.File, "error", err.Error())
		}
	}
}

func (e *endpoints) ask(ctx context.Context) (clients, peers []string, err error) {
	e.mu.Lock()
	ask := slices.Clone(e.peers)
	e.mu.Unlock()
	for _, p := range ask {
		within, cancel := context.WithTimeout(ctx, askWithin)
		c, ps, failure := e.cfg.Ask(within, p)
		cancel()
		if failure == nil {
			return slices.Compact(slices.Sorted(slices.Values(c))),
				slices.Compact(slices.Sorted(slices.Values(ps))), nil
		}
		err = errors.Join(err, fmt.Errorf("%s: %w", p, failure))
	}
	return nil, nil, err
}

// keep writes the file of peers. After a crash there is either the old or the new file, and never
// a part of it.
func (e *endpoints) keep(peers []string) error {
	b, err := json.Marshal(known{peers})
	if err != nil {
		return err
	}
	if old, err := os.ReadFile(e.cfg.File); err == nil && string(old) == string(b) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(e.cfg.File), 0o700); err != nil {
		return err
	}
	return durable.Replace(durable.OS, e.cfg.File, b)
}
