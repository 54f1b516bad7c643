package machine

import (
	"slices"
	"sort"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// LimitsRecord is the path of the v2 requests that set and remove limits. Their value is a
// limits.Rule or a limits.Target. Limits use v2 requests because an etcd member ignores those, and
// would crash on an unknown command.
const LimitsRecord = "/3/limits"

func (m *Machine) limitsCommand(q ownRequest) (Result, error) {
	q.result.Err = m.changeLimits(identity(&q.command), &q.V2Request)
	return q.result, nil
}

func (m *Machine) changeLimits(who auth.Identity, q *wire.V2Request) error {
	if err := m.auth.View().Admin(who); err != nil {
		return err
	}
	malformed := func(err error) error {
		return status.Errorf(codes.InvalidArgument, "cairn: %v", err)
	}
	switch q.Method {
	case wire.V2Put:
		r, err := limits.ParseRule([]byte(q.Val))
		if err != nil {
			return malformed(err)
		}
		return m.limits.Set(m.batch, r)
	case wire.V2Delete:
		t, err := limits.ParseTarget([]byte(q.Val))
		if err != nil {
			return malformed(err)
		}
		return m.limits.Remove(m.batch, &t)
	default:
		return status.Errorf(codes.Unimplemented, "cairn: no such method for a limit: %q", q.Method)
	}
}

// CheckPutQuota returns an error if the put would exceed a quota.
func (v *View) CheckPutQuota(p *wire.PutRequest) error { return checkPutQuota(v.KV, v.Limits, p) }

// CheckTxnQuota returns an error if the txn would exceed a quota.
func (v *View) CheckTxnQuota(t *wire.TxnRequest) error {
	if !v.Limits.Quotas() {
		return nil
	}
	p, err := chooseBranches(v.KV, t)
	if err != nil {
		return nil // the quota is checked again when the txn is applied
	}
	return checkTxnQuota(v.KV, v.Limits, v.Level(), t, &p)
}

func checkPutQuota(kv mvcc.View, set *limits.Set, p *wire.PutRequest) error {
	if !set.Quotas() {
		return nil
	}
	g := growth{kv: kv, set: set}
	g.put(p)
	return g.refuse()
}

// checkTxnQuota adds up the changes of all operations on path p, and compares the sum with the
// quotas.
func checkTxnQuota(
	kv mvcc.View, set *limits.Set, level wire.Level, t *wire.TxnRequest, p *path,
) error {
	if !set.Quotas() {
		return nil
	}
	g := growth{kv: kv, set: set, workerRoom: level >= wire.Level5}
	var puts []*wire.PutRequest
	collectWrites(t, p, &puts, &g.deleted)
	if len(puts) == 0 {
		return nil
	}
	g.deleted = mergeRanges(g.deleted)
	for _, put := range puts {
		g.put(put)
	}
	for _, r := range g.deleted {
		g.delete(r)
	}
	return g.refuse()
}

// collectWrites appends the puts and deletes of a txn that will run on path p.
func collectWrites(t *wire.TxnRequest, p *path, puts *[]*wire.PutRequest, deleted *[]wire.Range) {
	nested := p.nested
	for _, op := range p.branch(t) {
		switch {
		case op.Put != nil:
			*puts = append(*puts, op.Put)
		case op.Delete != nil:
			*deleted = append(*deleted, wire.ParseRange(op.Delete.Key, op.Delete.End))
		case op.Txn != nil:
			collectWrites(op.Txn, &nested[0], puts, deleted)
			nested = nested[1:]
		}
	}
}

// mergeRanges returns the same keys as ranges that do not overlap, in ascending order.
func mergeRanges(ranges []wire.Range) []wire.Range {
	ranges = slices.DeleteFunc(ranges, wire.Range.Empty)
	slices.SortFunc(ranges, func(a, b wire.Range) int { return strings.Compare(a.Lo, b.Lo) })
	out := ranges[:0]
	for _, r := range ranges {
		if n := len(out); n > 0 && (out[n-1].Hi == "" || r.Lo <= out[n-1].Hi) {
			if last := &out[n-1]; last.Hi != "" && (r.Hi == "" || r.Hi > last.Hi) {
				last.Hi = r.Hi
			}
			continue
		}
		out = append(out, r)
	}
	return out
}

// growth computes how many keys and bytes a request adds below each prefix with a quota. The API
// refuses requests that put a key twice. A request can put a key and then delete it through a range
// without an end; such a key counts as if it stayed.
type growth struct {
	kv      mvcc.View
	set     *limits.Set
	deleted []wire.Range         // ascending, without overlaps
	of      []grown              // one element for each rule that a put belongs to
	place   map[*limits.Rule]int // position of a rule in of

	workerRoom bool // the records of workers may use limits.WorkerKeys and limits.WorkerBytes
}

type grown struct {
	rule  *limits.Rule
	keys  int64
	bytes int64
	// These are the parts of keys and bytes that the records of workers add.
	workerKeys  int64
	workerBytes int64
}

func (g *growth) put(p *wire.PutRequest) {
	if p.IgnoreValue {
		return // the key and its value stay
	}
	key := wire.BytesString(p.Key)
	keys, bytes := int64(1), int64(len(p.Key)+len(p.Value))
	if old := g.kv.Get(key); old != "" && !g.deletes(key) {
		keys, bytes = 0, int64(len(p.Value)-old.Meta().ValueSize)
	}
	g.set.Covering(key, func(r *limits.Rule) {
		if !r.Quota() {
			return
		}
		i, ok := g.place[r]
		if !ok {
			if g.place == nil {
				g.place = map[*limits.Rule]int{}
			}
			i = len(g.of)
			g.place[r], g.of = i, append(g.of, grown{rule: r})
		}
		g.of[i].keys += keys
		g.of[i].bytes += bytes
		if g.workerRoom && limits.IsWorkerRecord(key) {
			g.of[i].workerKeys += keys
			g.of[i].workerBytes += max(bytes, 0)
		}
	})
}

func (g *growth) deletes(key string) bool {
	i := sort.Search(len(g.deleted), func(i int) bool { return g.deleted[i].Lo > key }) - 1
	return i >= 0 && g.deleted[i].Contains(key)
}

// delete subtracts the deleted keys. Only rules that a put belongs to matter, so others are
// skipped.
func (g *growth) delete(r wire.Range) {
	key, single := r.Single()
	var old mvcc.Entry
	if single {
		if old = g.kv.Get(key); old == "" {
			return
		}
	}
	g.set.Touching(r, func(rule *limits.Rule) {
		i, ok := g.place[rule]
		switch {
		case !ok:
		case single:
			g.of[i].keys--
			g.of[i].bytes -= int64(len(key) + old.Meta().ValueSize)
		default:
			both := r.Intersect(rule.Range())
			g.of[i].keys -= int64(g.kv.Count(both))
			g.of[i].bytes -= g.kv.Bytes(both)
		}
	})
}

// refuse returns an error if a quota would be exceeded. A request that adds nothing passes, even if
// the quota is exceeded already.
func (g *growth) refuse() error {
	for _, x := range g.of {
		keys := x.rule.Range()
		if x.rule.MaxKeys > 0 && x.keys > 0 {
			n := int64(g.kv.Count(keys)) + x.keys
			if exceeds(n-x.rule.MaxKeys, x.keys, x.workerKeys, limits.WorkerKeys) {
				return &limits.Exceeded{Rule: x.rule, What: limits.Keys, Would: n}
			}
		}
		if x.rule.MaxBytes > 0 && x.bytes > 0 {
			n := g.kv.Bytes(keys) + x.bytes
			if exceeds(n-x.rule.MaxBytes, x.bytes, x.workerBytes, limits.WorkerBytes) {
				return &limits.Exceeded{Rule: x.rule, What: limits.Bytes, Would: n}
			}
		}
	}
	return nil
}

// exceeds judges a request that adds something. over is by how much the result is above the quota,
// and byWorkers is the part of added that may use the room.
func exceeds(over, added, byWorkers, room int64) bool {
	switch {
	case over > room:
		return true
	case added <= byWorkers: // nothing else grows
		return false
	}
	return over > byWorkers
}
