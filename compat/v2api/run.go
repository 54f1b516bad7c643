package v2api

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// run compares two servers with one sequence of requests.
type run struct {
	pair
	gen     *generator
	index   int // number of requests so far
	watches *watches
	count   *counters

	touched    touches
	hide       *regexp.Regexp // text to remove before a comparison; nil for none
	everyUsers int            // number of requests between two phases with users
	seen       map[difference]int
	done       map[string]int // number of responses, by kind
	last       []string       // the last requests with etcd's responses
	wrong      []error        // unexpected differences
	slowest    time.Duration  // of the requests whose response has a time to live
}

const (
	mostHistory = 4000 // number of stored requests, which explain a difference
	mostShown   = 25
	mostWrong   = 8
)

// errServerFailed means that a request got no response, or that only one server reported an
// internal error. No order of the requests explains that.
var errServerFailed = errors.New("a server has failed")

func newRun(seed uint64, p pair) *run {
	r := &run{pair: p, gen: newGenerator(seed), touched: touches{}, seen: map[difference]int{},
		done: map[string]int{}}
	r.watches, r.count = newWatches(r), newCounters(r)
	return r
}

// ask sends one request to both servers and compares the responses.
func (r *run) ask(q *request) (*answer, error) {
	sent := time.Now()
	a, b, err := r.pair.do(q)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w%s", q, errServerFailed, err, r.history(q))
	}
	if took := time.Since(sent); took > r.slowest && timed.MatchString(a.body) {
		r.slowest = took
	}
	r.index++
	if d := r.compare(q, a, b); d != "" {
		wrong := fmt.Errorf("request %d: %s\n%s\netcd:  %s\ncairn: %s%s", r.index, q, d, a, b, r.history(q))
		r.wrong = append(r.wrong, wrong)
		if max(a.status, b.status) >= http.StatusInternalServerError {
			return nil, errServerFailed
		}
		if len(r.wrong) >= mostWrong || a.status/100 == 2 || b.status/100 == 2 {
			return nil, errors.New("there is no use in going on")
		}
	}
	r.learn(q, a, b)
	return a, nil
}

var errorCode = regexp.MustCompile(`^\{"errorCode":(\d+)`)

// learn updates the facts from the responses.
func (r *run) learn(q *request, a, b *answer) {
	kind := fmt.Sprint(q.method, " ", a.status)
	code := 0
	if m := errorCode.FindStringSubmatch(a.body); m != nil {
		kind += " " + m[1]
		code, _ = strconv.Atoi(m[1])
	}
	if n, err := strconv.ParseUint(a.head.Get("X-Etcd-Index"), 10, 64); err == nil && n > 0 {
		r.gen.index = n
	}
	r.count.count(q, a, code)
	if e, ok := parse(a.body); ok && q.method != "HEAD" {
		kind += " " + e.Action
		if e.Node != nil && e.Node.Key != "" && !strings.ContainsRune(e.Node.Key, '\ufffd') {
			f := fact{path: e.Node.Key, modified: e.Node.Modified}
			if e.Node.Value != nil {
				f.value = *e.Node.Value
			}
			r.gen.learn(f)
		}
		if e.Action == "update" { // an update of a key does not matter here
			key := q.path
			if e.Node != nil {
				key = e.Node.Key
			}
			r.touched.add(key, r.gen.index)
		}
	}
	r.done[kind]++
	r.last = append(r.last, fmt.Sprintf("%6d %s -> %d %s", r.index, q, a.status,
		cut(strings.TrimSpace(a.body))))
	if len(r.last) > mostHistory {
		r.last = r.last[len(r.last)-mostHistory/2:]
	}
}

// history returns the last requests below the same top directory, and the very last requests.
func (r *run) history(q *request) string {
	top := ""
	if q.path != "" && q.path != "/" {
		top = "/v2/keys/" + strings.SplitN(strings.TrimPrefix(q.path, "/"), "/", 2)[0]
	}
	var out []string
	for i := len(r.last) - 1; i >= 0 && len(out) < mostShown; i-- {
		if len(r.last)-i <= 3 || top != "" && strings.Contains(r.last[i], top) &&
			!strings.Contains(r.last[i], " GET ") {
			out = append(out, r.last[i])
		}
	}
	text := "\nwhat came before:"
	for i := len(out) - 1; i >= 0; i-- {
		text += "\n" + out[i]
	}
	return text
}
