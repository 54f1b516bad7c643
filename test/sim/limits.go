package sim

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// quotaKeys is the prefix of the keys that have quotas. Only fillQuotas writes keys there.
const quotaKeys = "q/"

var quotaPrefixes = []string{"q/", "q/1", "q/12", "q/2"}

// changeLimits sets or deletes a quota, or sends an invalid request.
func (s *system) changeLimits(m *member) {
	r := limits.Rule{Target: limits.Target{Kind: limits.Prefix,
		Name: []byte(pick(s.w, quotaPrefixes))},
		MaxKeys: int64(s.w.rng.IntN(6)), MaxBytes: int64(s.w.rng.IntN(80))}
	q := wire.V2Request{Method: wire.V2Put, Path: machine.LimitsRecord, Val: string(r.Append(nil))}
	if s.w.chance(25) {
		q.Method, q.Val = wire.V2Delete, string(r.Target.Append(nil))
	}
	if s.w.chance(5) {
		q.Val = "{"
	}
	if q.Method == wire.V2Delete || m.maySetLimit() {
		m.submit(auth.Member, wire.KindV2, q.Append(nil), nil)
	}
}

// fillQuotas puts and deletes keys that have quotas. Some of them belong to a lease that expires.
func (s *system) fillQuotas(m *member) {
	key := func() []byte {
		return fmt.Appendf(nil, "%s%d%d", quotaKeys, 1+s.w.rng.IntN(2), s.w.rng.IntN(5))
	}
	value := func() []byte { return []byte(strings.Repeat("v", s.w.rng.IntN(25))) }
	const lease = 700
	switch p := s.w.rng.IntN(100); {
	case p < 50:
		q := &pb.PutRequest{Key: key(), Value: value()}
		if s.w.chance(20) {
			q.Lease = lease
		}
		m.propose(wire.KindPut, q, nil)
	case p < 75:
		put := func(k []byte) *pb.RequestOp {
			return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
				RequestPut: &pb.PutRequest{Key: k, Value: value()}}}
		}
		a, b := key(), key()
		q := &pb.TxnRequest{Success: []*pb.RequestOp{put(a)}}
		if string(a) != string(b) {
			q.Success = append(q.Success, put(b))
		}
		if end := key(); s.w.chance(50) && string(a) >= string(end) && string(b) >= string(end) {
			q.Success = append(q.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{
				RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte(quotaKeys), RangeEnd: end}}})
		}
		m.propose(wire.KindTxn, q, nil)
	case p < 90:
		m.propose(wire.KindDeleteRange, &pb.DeleteRangeRequest{Key: key(),
			RangeEnd: pick(s.w, [][]byte{nil, []byte("q/3")})}, nil)
	default:
		m.propose(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: lease, TTL: 2}, nil)
	}
}

// quotaModel is a simple model of the quotas and of the keys that they limit. It gets each entry
// once.
type quotaModel struct {
	now   map[string]int // size of each key with its value, in bytes
	rules map[string]*limits.Rule
	rep   *Report
}

// usage returns the number and size of the keys with a prefix.
func usage(of map[string]int, prefix string) (keys, bytes int64) {
	for k, n := range of {
		if strings.HasPrefix(k, prefix) {
			keys, bytes = keys+1, bytes+int64(n)
		}
	}
	return keys, bytes
}

// exceeds reports whether a change from the present keys to next violates a quota.
func (t *quotaModel) exceeds(next map[string]int) bool {
	for prefix, r := range t.rules {
		keys, bytes := usage(t.now, prefix)
		nextKeys, nextBytes := usage(next, prefix)
		if r.MaxKeys > 0 && nextKeys > max(keys, r.MaxKeys) || r.MaxBytes > 0 &&
			nextBytes > max(bytes, r.MaxBytes) {
			return true
		}
	}
	return false
}

// applied checks an applied entry against the quotas, and the machine's counters against a full
// count.
func (t *quotaModel) applied(c wire.Command, eff *machine.Effects, v *machine.View) {
	var refused *limits.Exceeded
	if len(eff.Results) == 1 && errors.As(eff.Results[0].Err, &refused) {
		t.rep.Exceeded++
		if len(eff.Changes) > 0 {
			fail("quota", "a command failed with %v, but changed keys", refused)
		}
		if !t.exceeds(t.wanted(&c)) {
			fail("quota", "a command failed with %v, but would not have exceeded a quota",
				refused)
		}
	}
	next := maps.Clone(t.now)
	for _, x := range eff.Changes {
		key := x.KV.Key()
		switch {
		case !strings.HasPrefix(key, quotaKeys):
		case x.Deleted():
			delete(next, key)
		default:
			next[key] = len(key) + len(x.KV.Fields().Value)
		}
	}
	if t.exceeds(next) {
		fail("quota", "a command of kind %v exceeded a quota: keys %v, before %v, quotas %v",
			c.Kind, next, t.now,
			sortedKeys(t.rules))
	}
	t.now = next
	if c.Kind == wire.KindV2 && len(eff.Results) == 1 && eff.Results[0].Err == nil {
		t.learn(&c)
	}
	if v.Limits.Len() != len(t.rules) {
		fail("quota", "there are %d quotas, want %d", v.Limits.Len(), len(t.rules))
	}
	for r := range v.Limits.All() {
		keys, bytes := usage(t.now, string(r.Name))
		if want := t.rules[string(r.Name)]; want == nil ||
			string(want.Append(nil)) != string(r.Append(nil)) {
			fail("quota", "%v has an unexpected quota: %s", &r.Target, r.Append(nil))
		}
		if k, n := int64(v.KV.Count(r.Range())), v.KV.Bytes(r.Range()); k != keys || n != bytes {
			fail("quota", "%v has %d keys and %d bytes, but the machine counts %d and %d",
				&r.Target, keys,
				bytes, k, n)
		}
	}
}

// learn applies a change of the quotas to the model.
func (t *quotaModel) learn(c *wire.Command) {
	q, err := wire.ParseV2Request(c.Body)
	must(err)
	if q.Path != machine.LimitsRecord {
		return
	}
	t.rep.Limits++
	if q.Method == wire.V2Delete {
		x, err := limits.ParseTarget([]byte(q.Val))
		must(err)
		delete(t.rules, string(x.Name))
		return
	}
	r, err := limits.ParseRule([]byte(q.Val))
	must(err)
	t.rules[string(r.Name)] = r
}

// wanted returns the keys that would exist if a command were not refused.
func (t *quotaModel) wanted(c *wire.Command) map[string]int {
	next := maps.Clone(t.now)
	puts, deletes := []*wire.PutRequest{}, []*wire.DeleteRequest{}
	switch c.Kind {
	case wire.KindPut:
		p, _ := wire.ParsePut(c.Body)
		puts = append(puts, &p)
	case wire.KindTxn:
		x, _ := wire.ParseTxn(c.Body)
		for _, op := range x.Success {
			if op.Put != nil {
				puts = append(puts, op.Put)
			} else if op.Delete != nil {
				deletes = append(deletes, op.Delete)
			}
		}
	}
	for _, d := range deletes {
		r := wire.ParseRange(d.Key, d.End)
		maps.DeleteFunc(next, func(k string, _ int) bool { return r.Contains(k) })
	}
	for _, p := range puts {
		next[string(p.Key)] = len(p.Key) + len(p.Value)
	}
	return next
}
