package signature

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Path is the page of the peer port with the public keys of a member. The number is the version.
const Path = "/cairn/signers/1"

const (
	// keysLast saves most round trips. It is also how long a key outlives its process.
	keysLast     = time.Minute
	fetchWithin  = 5 * time.Second
	maxPageBytes = 1 << 10
)

// signers is the content of Path.
type signers struct {
	Member cluster.ID `json:"member"`
	Keys   [][]byte   `json:"keys"`
}

// Checker finds out whether a listed member has signed a request.
type Checker struct {
	Member cluster.ID // this one
	// OwnKeys returns the public keys that may sign for this member.
	OwnKeys func() [][]byte
	// PeerURLs returns the addresses of a member, also of this one. It must return none that a
	// sender has named itself.
	PeerURLs func(cluster.ID) []string
	// Send sends a request to another member, and follows no redirect.
	Send func(*http.Request) (*http.Response, error)

	fetches singleflight.Group // so strangers cause at most one request to each member at a time
	mu      sync.Mutex
	fetched map[cluster.ID]fetchedKeys // of the members that have signed within keysLast
}

type fetchedKeys struct {
	keys [][]byte
	at   time.Time
}

// ServeHTTP serves Path.
func (c *Checker) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(signers{c.Member, c.OwnKeys()})
}

var errUnsigned = errors.New("the request has no signature: if a member sends it, upgrade that " +
	"member")

// Check returns nil if a listed member has signed the request for this member.
func (c *Checker) Check(r *http.Request) error {
	var from uint64
	var key, signature []byte
	_, err := fmt.Sscanf(r.Header.Get(header), headerForm, &from, &key, &signature)
	if err != nil || len(key) != ed25519.PublicKeySize {
		return errUnsigned
	}
	sender := cluster.ID(from)

	own := c.PeerURLs(c.Member)
	signedFor := func(peerURL string) bool {
		u, err := url.Parse(peerURL)
		return err == nil && ed25519.Verify(key, signedText(sender, u.Host), signature)
	}
	if !slices.ContainsFunc(own, signedFor) {
		return fmt.Errorf("the request is signed for another address than %s",
			strings.Join(own, ", "))
	}

	keys, err := c.keysOf(r.Context(), sender, key)
	if err == nil && !hasKey(keys, key) {
		return fmt.Errorf("member %s does not know the key of the request", sender)
	}
	return err
}

func hasKey(keys [][]byte, key []byte) bool {
	return slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
}

// keysOf asks the member, unless it has lately shown the wanted key.
func (c *Checker) keysOf(ctx context.Context, member cluster.ID, wanted []byte) ([][]byte, error) {
	if member == c.Member {
		return c.OwnKeys(), nil
	}
	urls := c.PeerURLs(member)
	if len(urls) == 0 {
		return nil, fmt.Errorf("member %s is not in the list of the receiver", member)
	}

	c.mu.Lock()
	known := c.fetched[member]
	c.mu.Unlock()
	if time.Since(known.at) < keysLast && hasKey(known.keys, wanted) {
		return known.keys, nil
	}

	keys, err, _ := c.fetches.Do(member.String(), func() (any, error) {
		// A distant sender may give up before the response. Its next request then finds the keys.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), fetchWithin)
		defer cancel()
		keys, err := c.fetchFromAny(ctx, member, urls)
		if err == nil {
			c.remember(member, keys)
		}
		return keys, err
	})
	if err != nil {
		return nil, fmt.Errorf("the receiver cannot call member %s back: %w", member, err)
	}
	return keys.([][]byte), nil
}

func (c *Checker) remember(member cluster.ID, keys [][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fetched == nil {
		c.fetched = map[cluster.ID]fetchedKeys{}
	}
	maps.DeleteFunc(c.fetched, func(_ cluster.ID, f fetchedKeys) bool {
		return time.Since(f.at) >= keysLast
	})
	c.fetched[member] = fetchedKeys{keys, time.Now()}
}

// fetchFromAny asks at all addresses at the same time, because an old one may be silent.
func (c *Checker) fetchFromAny(
	ctx context.Context, member cluster.ID, urls []string,
) ([][]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keys, errs := make([][][]byte, len(urls)), make([]error, len(urls))
	var fetching sync.WaitGroup
	for i, peerURL := range urls {
		fetching.Go(func() {
			keys[i], errs[i] = c.fetch(ctx, member, peerURL)
			if errs[i] == nil {
				cancel()
			}
		})
	}
	fetching.Wait()
	if i := slices.Index(errs, nil); i >= 0 {
		return keys[i], nil
	}
	return nil, errs[0]
}

func (c *Checker) fetch(ctx context.Context, member cluster.ID, peerURL string) ([][]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet,
		strings.TrimSuffix(peerURL, "/")+Path, nil)
	if err != nil {
		return nil, err
	}
	response, err := c.Send(r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxPageBytes))
	var page signers
	switch {
	case err != nil:
		return nil, err
	case response.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s answers with status %d", peerURL, response.StatusCode)
	case json.Unmarshal(body, &page) != nil || page.Member != member:
		return nil, fmt.Errorf("something else answers at %s", peerURL)
	}
	return page.Keys, nil
}
