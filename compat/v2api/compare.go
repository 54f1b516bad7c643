package v2api

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// timed matches a node's time to live in JSON. A value cannot match, because the quotes in a JSON
// string are escaped.
var timed = regexp.MustCompile(`"expiration":"([^"]*)"(?:,"ttl":(-?\d+))?`)

const (
	// apart is the largest allowed difference between the expirations of the two servers. A server
	// computes them when it reads the request.
	apart = 3 * time.Second
	// ttlApart is the largest allowed difference between the remaining times, which are rounded to
	// seconds.
	ttlApart = 1
)

// mask replaces times to live that are close to each other by a mark, and describes the others.
func (r *run) mask(etcd, cairn string) (a, b, wrong string) {
	x, y := timed.FindAllStringSubmatch(etcd, -1), timed.FindAllStringSubmatch(cairn, -1)
	if len(x) == len(y) {
		for i := range x {
			if why := near(x[i], y[i], r.slowest); why != "" {
				return etcd, cairn, why
			}
		}
	}
	const mark = `"expiration":T`
	return timed.ReplaceAllString(etcd, mark), timed.ReplaceAllString(cairn, mark), ""
}

// near compares two times to live. Each server has read its own clock at some moment of a request,
// once for the expiration and once for the remaining time. slowest limits the length of both.
func near(x, y []string, slowest time.Duration) string {
	a, err := time.Parse(time.RFC3339Nano, x[1])
	if err != nil {
		return "etcd: " + err.Error()
	}
	b, err := time.Parse(time.RFC3339Nano, y[1])
	switch {
	case err != nil:
		return "cairn: " + err.Error()
	case y[1] != b.UTC().Format(time.RFC3339Nano):
		return "cairn's expiration has another form: " + y[1]
	case a.Sub(b).Abs() > max(apart, slowest):
		return fmt.Sprintf("expirations are %s apart", a.Sub(b))
	}
	var left [2]int
	for i, s := range []string{x[2], y[2]} {
		if s != "" {
			if left[i], err = strconv.Atoi(s); err != nil {
				return err.Error()
			}
		}
	}
	if y[2] == "0" {
		return "cairn shows a time to live of 0"
	}
	most := ttlApart + int(2*slowest/time.Second)
	if d := left[0] - left[1]; d > most || d < -most {
		return fmt.Sprintf("%d and %d seconds are left", left[0], left[1])
	}
	return ""
}

// header returns the headers that must be the same.
func header(h http.Header) (string, error) {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(h)) {
		v := strings.Join(h[name], ", ")
		switch name {
		case "Date", "Content-Length":
			continue
		case "X-Raft-Index", "X-Raft-Term":
			if n, err := strconv.ParseUint(v, 10, 64); err != nil || n == 0 {
				return "", fmt.Errorf("%s: %q", name, v)
			}
			v = "N"
		}
		out = append(out, name+": "+v)
	}
	return strings.Join(out, "\n"), nil
}

// node is a node in a response, for comparisons of the content.
type node struct {
	Key        string  `json:"key,omitempty"`
	Value      *string `json:"value,omitempty"`
	Dir        bool    `json:"dir,omitempty"`
	Expiration string  `json:"expiration,omitempty"`
	TTL        int     `json:"ttl,omitempty"`
	Nodes      []*node `json:"nodes,omitempty"`
	Modified   uint64  `json:"modifiedIndex,omitempty"`
	Created    uint64  `json:"createdIndex,omitempty"`
}

type event struct {
	Action string `json:"action"`
	Node   *node  `json:"node,omitempty"`
	Prev   *node  `json:"prevNode,omitempty"`
}

func parse(body string) (*event, bool) {
	var e event
	if json.Unmarshal([]byte(body), &e) != nil || e.Action == "" {
		return nil, false
	}
	return &e, true
}

func (e *event) String() string {
	b, err := json.Marshal(e)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

func (n *node) walk(f func(*node)) {
	if n == nil {
		return
	}
	f(n)
	for _, c := range n.Nodes {
		c.walk(f)
	}
}

// compare describes the differences between two responses; "" if there are none.
func (r *run) compare(q *request, a, b *answer) string {
	if a.status != b.status {
		return fmt.Sprintf("status %d, not %d", b.status, a.status)
	}
	x, err := header(a.head)
	if err != nil {
		return "etcd: " + err.Error()
	}
	y, err := header(b.head)
	if err != nil {
		return "cairn: " + err.Error()
	}
	if x != y {
		return fmt.Sprintf("headers\n%s\nnot\n%s", y, x)
	}
	if q.method == "HEAD" && b.status == http.StatusOK && !sameLength(a.length, b.length) {
		return fmt.Sprintf("the answer to HEAD declares %d bytes, not %d", b.length, a.length)
	}
	return r.bodies(q, a.body, b.body)
}

// sameLength compares the lengths that responses to HEAD declare. Both servers omit the length (-1)
// of a body that is larger than the buffer of Go's HTTP server. Times to live change the length of
// a body by a few bytes.
func sameLength(etcd, cairn int64) bool {
	const buffer, apart = 2048, 64
	if etcd < 0 || cairn < 0 {
		return etcd == cairn || max(etcd, cairn) > buffer-apart
	}
	return cairn > 0 && max(etcd-cairn, cairn-etcd) <= apart
}

func (r *run) bodies(q *request, a, b string) string {
	if r.hide != nil {
		a, b = r.hide.ReplaceAllString(a, ""), r.hide.ReplaceAllString(b, "")
	}
	wrong := r.alike(a, b)
	if wrong == "" {
		return ""
	}
	if e, ok := parse(a); ok {
		if f, ok := parse(b); ok && r.same(q, e, f) {
			return ""
		}
	}
	return wrong
}

// alike describes the differences between two texts, except for times to live.
func (r *run) alike(etcd, cairn string) string {
	x, y, wrong := r.mask(etcd, cairn)
	if wrong == "" && x != y {
		return "bodies differ " + firstDifference(x, y)
	}
	return wrong
}

func firstDifference(x, y string) string {
	i := 0
	for i < min(len(x), len(y)) && x[i] == y[i] {
		i++
	}
	around := func(s string) string { return s[max(0, i-120):min(len(s), i+120)] }
	return fmt.Sprintf("at byte %d:\n  %q\nnot\n  %q", i, around(y), around(x))
}

// same compares the content of two responses if their bytes may differ.
func (r *run) same(q *request, e, f *event) bool {
	if q.unsorted {
		// The JSON of a key that is not UTF-8 shows another name, which may have another place in
		// the order.
		byKey := func(a, b *node) int { return strings.Compare(a.Key, b.Key) }
		inOrder := true
		f.Node.walk(func(n *node) {
			text := slices.DeleteFunc(slices.Clone(n.Nodes), func(n *node) bool {
				return strings.ContainsRune(n.Key, '\ufffd')
			})
			inOrder = inOrder && slices.IsSortedFunc(text, byKey)
			slices.SortFunc(n.Nodes, byKey)
		})
		if !inOrder {
			return false // cairn always sorts
		}
		e.Node.walk(func(n *node) { slices.SortFunc(n.Nodes, byKey) })
		if r.alike(e.String(), f.String()) == "" {
			r.saw(sorted)
			return true
		}
	}
	// etcd forgets a change of a directory's time to live (K-93).
	changed := false
	remember := func(before uint64) func(n *node) {
		return func(n *node) {
			if at := r.touched.last(n.Key, before); n.Dir && at > n.Modified {
				n.Modified, changed = at, true
			}
		}
	}
	if e.Action == "get" {
		e.Node.walk(remember(math.MaxUint64))
	} else if e.Node != nil {
		e.Prev.walk(remember(e.Node.Modified))
	}
	if changed && r.alike(e.String(), f.String()) == "" {
		r.saw(touched)
		return true
	}
	return false
}

// touches has the indexes of changes of directories' times to live, by path.
type touches map[string][]uint64

func (t touches) add(path string, index uint64) {
	shown := string([]rune(path))
	t[shown] = append(t[shown], index)
}

// last returns the last change before an index, or 0 if there is none.
func (t touches) last(path string, before uint64) (last uint64) {
	for _, at := range t[path] {
		if at < before {
			last = at
		}
	}
	return last
}
