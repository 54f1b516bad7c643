package v3api

import (
	"context"
	"errors"
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/test/testtime"
)

// run compares two servers with one sequence of requests.
type run struct {
	seed    uint64
	etcd    *side
	cairn   *side
	gen     *generator
	known   []known
	watches *watches // nil without watches
	// removes fields that the other server's version does not have
	forget     func(req, resp proto.Message)
	crashEvery int // number of requests between two crashes; 0 for no crashes

	index       int
	crashed     bool
	done        map[string]int // number of requests, by method and result
	differences []difference   // unexpected differences
	seen        map[string]int // number of known differences, by name
	last        []string       // the last requests, for the report
}

const (
	mostDifferences = 12 // a run ends after so many differences
	remembered      = 12 // number of requests that a report shows before the difference
)

func newRun(seed uint64, etcd, cairn *side, set settings, ks []known) (*run, error) {
	r := &run{seed: seed, etcd: etcd, cairn: cairn, gen: newGenerator(seed, set), known: ks,
		done: map[string]int{}, seen: map[string]int{}, forget: forget37,
		watches: &watches{etcd: etcd, cairn: cairn}}
	return r, r.watches.open()
}

// finish compares the events that are still missing.
func (r *run) finish() error {
	defer r.watches.close()
	return r.watches.settle(r.gen.rev)
}

// step sends one request and compares the responses. It returns an error if the run cannot
// continue.
func (r *run) step() error {
	o := r.gen.request()
	r.index++
	if r.crashEvery > 0 && r.index%r.crashEvery == 0 {
		if err := r.crash(); err != nil {
			return err
		}
	}
	if r.watches != nil {
		if r.gen.one(20) {
			if err := r.watchStep(); err != nil {
				return err
			}
		}
		// A compaction may or may not end a watcher that lags. So no watcher may lag.
		if o.method == compact {
			if err := r.synced(); err != nil {
				return err
			}
		}
	}
	var a, b answer
	_ = testtime.Poll(context.Background(), func() error { // a lasting difference is reported below
		a, b = r.both(o)
		// A compaction continues after its response, and a hash may depend on its progress.
		if o.method != hashKV || same(o, a, b, r.forget) ||
			r.knows(&difference{op: o, etcd: a, cairn: b, crashed: r.crashed}) != "" {
			return nil
		}
		return errors.New("the hashes differ")
	})
	r.note(o, a)
	if !same(o, a, b, r.forget) {
		r.report(difference{index: r.index, op: o, etcd: a, cairn: b, crashed: r.crashed})
	}
	for _, s := range []*side{r.etcd, r.cairn} {
		if !s.alive() {
			return fmt.Errorf("golden: %s ended at request %s:\n%s", s.server.Program.Kind, o, s.server.LogTail())
		}
	}
	if len(r.differences) >= mostDifferences {
		return fmt.Errorf("golden: too many differences")
	}
	before := r.gen.rev
	r.gen.learn(o, a, b)
	if x, y := headerRevision(a), headerRevision(b); x != y && x != 0 {
		return fmt.Errorf("golden: after %s etcd is at revision %d (before: %d) and cairn at %d", o, x, before, y)
	}
	return nil
}

// both sends the request to both servers at the same time.
func (r *run) both(o *op) (a, b answer) {
	x, y := o.bodies()
	got := make(chan answer)
	go func() { got <- r.etcd.do(o, x) }()
	b = r.cairn.do(o, y)
	return <-got, b
}

func (r *run) note(o *op, a answer) {
	outcome := "ok"
	if a.err != nil {
		outcome = a.err.Code().String()
	}
	name := o.method[strings.LastIndexByte(o.method, '/')+1:]
	if o.raw != nil {
		name += " (damaged)"
	}
	r.done[name+" "+outcome]++
	r.last = append(r.last, fmt.Sprintf("#%d %s\n      -> %s", r.index, o, a))
	if len(r.last) > remembered {
		r.last = r.last[1:]
	}
}

func (r *run) report(d difference) {
	if name := r.knows(&d); name != "" {
		r.seen[name]++
		return
	}
	r.differences = append(r.differences, d)
}

// knows returns the name of the known difference that d matches, or "".
func (r *run) knows(d *difference) string {
	for _, k := range r.known {
		if k.match(d) {
			return k.name
		}
	}
	return ""
}

func headerRevision(a answer) int64 {
	if a.err != nil {
		return 0
	}
	if h, ok := a.msg.(interface{ GetHeader() *pb.ResponseHeader }); ok {
		return h.GetHeader().GetRevision()
	}
	return 0
}
