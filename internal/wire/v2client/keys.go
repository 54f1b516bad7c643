package v2client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"
)

// Result is the result of a request for a key. Its JSON is the form that tools print, not the form
// that the server sends.
type Result struct {
	Action   string `json:"action"`
	Node     *Node  `json:"node"`
	PrevNode *Node  `json:"prevNode"`
	Index    uint64 `json:"-"` // index of the v2 keyspace
	Cluster  string `json:"-"` // ID of the cluster
}

// Node is a key, or a directory with its content.
type Node struct {
	Key           string     `json:"key"`
	Dir           bool       `json:"dir,omitempty"`
	Value         string     `json:"value"`
	Nodes         []*Node    `json:"nodes"`
	CreatedIndex  uint64     `json:"createdIndex"`
	ModifiedIndex uint64     `json:"modifiedIndex"`
	Expiration    *time.Time `json:"expiration,omitempty"`
	TTL           int64      `json:"ttl,omitempty"` // in seconds
}

// Existence is a condition: whether the key must exist.
type Existence string

// The values of Existence.
const (
	Whatever Existence = ""
	Exists   Existence = "true"
	Absent   Existence = "false"
)

// GetOptions has the options of Get.
type GetOptions struct {
	Recursive bool
	Sorted    bool
	Quorum    bool // linearizable
}

// SetOptions has the options of Set. A condition with its zero value does not apply.
type SetOptions struct {
	PrevValue        string
	PrevIndex        uint64
	PrevExist        Existence
	TTLSeconds       uint64
	Refresh          bool // keep the value and change only the TTL
	Dir              bool // create a directory, which has no value
	NoValueOnSuccess bool
}

// DeleteOptions has the options of Delete.
type DeleteOptions struct {
	PrevValue string
	PrevIndex uint64
	Dir       bool // allow an empty directory
	Recursive bool // allow a directory with content
}

// keysPath is the path of all keys.
const keysPath = "/v2/keys"

// keyPath returns the URL path of a key. It keeps a slash at the end, because permissions may
// depend on it.
func (c *Client) keyPath(key string) string {
	if key == "" {
		return c.keys
	}
	clean := path.Clean("/" + key)
	if strings.HasSuffix(key, "/") && clean != "/" {
		clean += "/"
	}
	return c.keys + clean
}

// Get reads a key or a directory.
func (c *Client) Get(ctx context.Context, key string, o GetOptions) (*Result, error) {
	return c.key(ctx, &request{method: http.MethodGet, path: c.keyPath(key), query: url.Values{
		"recursive": {strconv.FormatBool(o.Recursive)},
		"sorted":    {strconv.FormatBool(o.Sorted)},
		"quorum":    {strconv.FormatBool(o.Quorum)},
	}})
}

// Set writes a key or creates a directory. If the key must not exist, the request is not repeated.
func (c *Client) Set(ctx context.Context, key, value string, o SetOptions) (*Result, error) {
	q := conditions(o.PrevValue, o.PrevIndex)
	if o.PrevExist != Whatever {
		q.Set("prevExist", string(o.PrevExist))
	}
	form := url.Values{}
	if o.Dir {
		q.Set("dir", "true")
	} else if !o.Refresh {
		form.Set("value", value)
	}
	if o.NoValueOnSuccess {
		q.Set("noValueOnSuccess", "true")
	}
	if o.TTLSeconds > 0 {
		form.Set("ttl", strconv.FormatUint(o.TTLSeconds, 10))
	}
	if o.Refresh {
		form.Set("refresh", "true")
	}
	return c.key(ctx, &request{method: http.MethodPut, path: c.keyPath(key), query: q,
		body: form.Encode(), hasBody: true,
		contentType: formType, once: o.PrevExist == Absent})
}

// CreateInOrder creates a key in a directory. The server chooses a name that sorts after the
// earlier ones. The request is not repeated.
func (c *Client) CreateInOrder(
	ctx context.Context, dir, value string, ttlSeconds uint64,
) (*Result, error) {
	form := url.Values{"value": {value}}
	if ttlSeconds > 0 {
		form.Set("ttl", strconv.FormatUint(ttlSeconds, 10))
	}
	return c.key(ctx, &request{method: http.MethodPost, path: c.keyPath(dir), body: form.Encode(),
		hasBody:     true,
		contentType: formType, once: true})
}

// Delete removes a key or a directory. The request is not repeated.
func (c *Client) Delete(ctx context.Context, key string, o DeleteOptions) (*Result, error) {
	q := conditions(o.PrevValue, o.PrevIndex)
	if o.Dir {
		q.Set("dir", "true")
	}
	if o.Recursive {
		q.Set("recursive", "true")
	}
	return c.key(ctx, &request{method: http.MethodDelete, path: c.keyPath(key), query: q,
		contentType: formType, once: true})
}

func conditions(value string, index uint64) url.Values {
	q := url.Values{}
	if value != "" {
		q.Set("prevValue", value)
	}
	if index != 0 {
		q.Set("prevIndex", strconv.FormatUint(index, 10))
	}
	return q
}

func (c *Client) key(ctx context.Context, r *request) (*Result, error) {
	resp, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	return resp.result()
}

// result decodes a response of the keys API.
func (r *response) result() (*Result, error) {
	if r.status != http.StatusOK && r.status != http.StatusCreated {
		e := &Error{}
		if err := json.Unmarshal(r.body, e); err != nil {
			return nil, ErrInvalidJSON
		}
		return nil, e
	}
	if len(r.body) == 0 {
		return nil, ErrEmptyBody
	}
	res := &Result{Cluster: r.header.Get("X-Etcd-Cluster-Id")}
	if err := json.Unmarshal(r.body, res); err != nil {
		return nil, ErrInvalidJSON
	}
	if res.Node == nil {
		res.Node = &Node{} // noValueOnSuccess
	}
	if text := r.header.Get("X-Etcd-Index"); text != "" {
		index, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return nil, err
		}
		res.Index = index
	}
	return res, nil
}
