package v2api

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/cairn-kv/cairn/test/testtime"
)

// beforeExpiry is a time in which no node of makeExpiring can expire.
const beforeExpiry = 400 * time.Millisecond

// errRaced means that nodes have expired among the requests that made them. Each server has then
// chosen its own order, so the run has shown neither a difference nor that there is none.
var errRaced = errors.New("the machine was so slow that expirations have raced with requests")

// expiry tests nodes that expire. It sends no requests until both servers have removed all of
// them, so that both have the same number of changes.
func (r *run) expiry() error {
	for _, p := range []string{"/ttl", "/saved"} { // nodes of random requests
		if _, err := r.ask(&request{method: "DELETE", target: "/v2/keys" + p + "?recursive=true",
			path: p}); err != nil {
			return err
		}
	}

	began, wrongBefore := time.Now(), len(r.wrong)
	ended, err := r.makeExpiring()
	took := time.Since(began)
	switch {
	case errors.Is(err, errServerFailed): // the failure may be the cause of the delay
		return err
	case took > beforeExpiry && (err != nil || len(r.wrong) > wrongBefore):
		err = errors.Join(errRaced, err, errors.Join(r.wrong[wrongBefore:]...))
		r.wrong = r.wrong[:wrongBefore]
		return err
	case took > beforeExpiry:
		r.saw(slow)
		return r.reset(took)
	case err != nil:
		return err
	}

	if err := r.awaitIndex(r.gen.index + uint64(ended)); err != nil {
		return err
	}
	if err := r.watches.check(); err != nil {
		return err
	}
	if err := r.endings(); err != nil {
		return err
	}
	return r.count.check()
}

// makeExpiring makes nodes with times to live of one and two seconds, and at last one that expires
// at once. It returns their number.
func (r *run) makeExpiring() (int, error) {
	g, ended := r.gen, 0
	short := func(ttl string) error {
		dir := "/ttl/" + strconv.Itoa(ended)
		ended++
		q := &request{method: "PUT", head: []string{formType}}
		switch g.rnd.IntN(6) {
		case 0: // a directory with content
			if _, err := r.ask(r.put(dir, param{"dir", "true"}, param{"ttl", ttl})); err != nil {
				return err
			}
			for _, p := range []string{"/x", "/_h", "/y/z"} {
				if _, err := r.ask(r.put(dir+p, param{"value", "v"},
					param{"ttl", g.one("", "100000")})); err != nil {
					return err
				}
			}
			return nil
		case 1: // a permanent key that gets a time to live by a compare-and-swap
			if _, err := r.ask(r.put(dir, param{"value", "v"})); err != nil {
				return err
			}
			q = r.put(dir, param{"value", "w"}, param{"prevValue", "v"}, param{"ttl", ttl})
		case 2: // shortened by a refresh
			if _, err := r.ask(r.put(dir, param{"value", "v"},
				param{"ttl", "100000"})); err != nil {
				return err
			}
			q = r.put(dir, param{"refresh", "true"}, param{"prevExist", "true"}, param{"ttl", ttl})
		case 3:
			q = r.put(dir, param{"value", ""}, param{"ttl", ttl}, param{"prevExist", "false"})
		case 4: // in a hidden directory
			q = r.put("/ttl/_h/"+strconv.Itoa(ended), param{"value", "v"}, param{"ttl", ttl})
		default:
			q = r.put(dir, param{"value", "v"}, param{"ttl", ttl})
		}
		_, err := r.ask(q)
		return err
	}
	for range 2 + g.rnd.IntN(4) {
		if err := short(g.one("1", "2")); err != nil {
			return 0, err
		}
	}
	// These get a longer time to live before they expire.
	for i, save := range [][]param{{{"value", "v"}}, {{"refresh", "true"}, {"ttl", "100000"}},
		{{"refresh", "true"}, {"ttl", "100000"}, {"prevExist", "true"}},
		{{"value", "w"}, {"ttl", "100000"}, {"prevExist", "true"}},
		{{"value", "w"}, {"prevValue", "v"}}} {
		p := "/saved/" + strconv.Itoa(i)
		if _, err := r.ask(r.put(p, param{"value", "v"}, param{"ttl", "1"})); err != nil {
			return 0, err
		}
		if _, err := r.ask(r.put(p, save...)); err != nil {
			return 0, err
		}
	}
	_, err := r.ask(r.put("/ttl/now", param{"value", "v"}, param{"ttl", "0"}))
	return ended + 1, err
}

func (r *run) put(p string, ps ...param) *request {
	return &request{method: "PUT", target: "/v2/keys" + escape(p), path: p,
		head: []string{formType}, body: encode(ps)}
}

// endings compares the remaining nodes.
func (r *run) endings() error {
	for _, target := range []string{"/v2/keys/ttl?recursive=true&sorted=true", "/v2/keys/ttl/_h?recursive=true&sorted=true",
		"/v2/keys?recursive=true&sorted=true"} {
		if _, err := r.ask(&request{method: "GET", target: target, path: "/ttl"}); err != nil {
			return err
		}
	}
	return nil
}

// awaitIndex waits until both servers have reached an index.
func (r *run) awaitIndex(want uint64) error {
	q := &request{method: "GET", target: "/v2/keys/nothing", path: "/nothing"}
	text := strconv.FormatUint(want, 10)
	ctx, giveUp := context.WithCancel(context.Background())
	defer giveUp()
	return testtime.Poll(ctx, func() error {
		a, b, err := r.pair.do(q)
		if err != nil {
			giveUp()
			return err
		}
		r.count.count(q, a, 0)
		x, y := a.head.Get("X-Etcd-Index"), b.head.Get("X-Etcd-Index")
		if x != text || y != text {
			return fmt.Errorf("etcd's index is %s and cairn's %s, not %s%s", x, y, text,
				r.history(q))
		}
		r.gen.index = want
		return nil
	})
}

// reset waits until all nodes with a short time to live have expired, without a comparison. It is
// called if the machine was so slow that the order of the expirations is not defined.
func (r *run) reset(took time.Duration) error {
	time.Sleep(3*time.Second + took)
	q := &request{method: "GET", target: "/v2/keys/nothing", path: "/nothing"}
	a, b, err := r.pair.do(q)
	if err != nil {
		return err
	}
	r.count.count(q, a, 0)
	if x, y := a.head.Get("X-Etcd-Index"), b.head.Get("X-Etcd-Index"); x != y {
		return fmt.Errorf("%w: the indexes are %s and %s", errRaced, x, y)
	}
	r.watches.closeAll()
	return nil
}
