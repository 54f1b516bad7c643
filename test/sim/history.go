package sim

import (
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/internal/state/machine"
)

// history returns the operations of all clients for porcupine. The log decides about operations
// without an answer: if the command is not in the log, it had no effect. Otherwise it had taken
// effect when a member first applied it.
func (s *system) history() (out []porcupine.Operation) {
	s.checkRefusals()
	id := len(s.clients)
	for _, c := range s.clients {
		for _, op := range c.ops {
			if op == c.busy {
				op.open = true
			}
			if op.refused {
				continue
			}
			o := porcupine.Operation{ClientId: c.id, Input: op.in, Call: int64(op.call),
				Output: op.out, Return: int64(op.ret)}
			switch {
			case op.open:
				s.rep.Open++
				r, at, ok := s.truth.effect(op)
				if !ok {
					continue
				}
				o.ClientId = id
				o.Output = resultOut(op.in, &r)
				o.Return = int64(at)
				// each open operation gets its own client ID, because a client's operations must
				// not overlap
				id++
			case len(op.requests) == 0:
				s.rep.Linearizable++
			}
			out = append(out, o)
		}
	}
	return out
}

// store is the state of the clients' shared keys in the model.
type store struct {
	rev  int64
	keys [keyCount]register
}

// storeModel defines which results are correct, one operation at a time. Other writers also
// increase the store's revision, but it never goes back.
var storeModel = porcupine.Model{
	Init: func() any { return store{} },
	Step: func(state, in, out any) (bool, any) {
		s := state.(store)
		op := in.(input)
		o := out.(output)
		if o.rev < s.rev {
			return false, s
		}
		wrote := true // the operation has created a revision
		was := s.keys[op.key]
		switch op.kind {
		case opGet:
			wrote = false
			if o.state[op.key] != was {
				return false, s
			}
		case opAll:
			wrote = false
			if o.state != s.keys {
				return false, s
			}
		case opPut:
			s.keys[op.key] = register{op.value, o.rev}
		case opDelete:
			if wrote = o.ok; o.ok != (was.value != "") {
				return false, s
			}
			s.keys[op.key] = register{}
		case opCAS, opPair:
			if wrote = o.ok; o.ok != (was.rev == op.rev) {
				return false, s
			}
			if !o.ok {
				if o.state[op.key] != was {
					return false, s
				}
				break
			}
			s.keys[op.key] = register{op.value, o.rev}
			if op.kind == opPair {
				s.keys[op.two] = register{}
			}
		}
		if wrote && o.rev == s.rev {
			return false, s
		}
		s.rev = o.rev
		return true, s
	},
	DescribeOperation: func(in, out any) string { return fmt.Sprintf("%+v -> %+v", in, out) },
}

// explain looks for a single operation whose result contradicts the log. It gives a better error
// text than porcupine, which only says that the history is wrong.
func (s *system) explain() error {
	acknowledged := s.answers()
	for _, c := range s.clients {
		for _, op := range c.ops {
			if op.open || op.ret == 0 {
				continue
			}
			// The newest revision that a client knew before the operation began.
			var seen int64
			for _, a := range acknowledged {
				if a.at < int64(op.call) {
					seen = max(seen, a.rev)
				}
			}
			if op.out.rev < seen {
				return fmt.Errorf(
					"client %d: %+v from %v to %v returned revision %d, "+
						"but revision %d was known before",
					c.id, op.in, op.call, op.ret, op.out.rev, seen)
			}
			for i, r := range op.out.state {
				if op.in.kind != opAll && i != op.in.key || op.in.kind == opPut ||
					op.in.kind == opDelete || op.out.ok {
					continue
				}
				if v, mod := s.truth.valueAt(keyName(i), op.out.rev); (register{v, mod}) != r {
					return fmt.Errorf(
						"client %d: %+v from %v to %v returned %+v for %s at revision %d, "+
							"want %q with mod revision %d",
						c.id, op.in, op.call, op.ret, r, keyName(i), op.out.rev, v, mod)
				}
			}
		}
	}
	return errUnexplained
}

// answered is a revision and the time from which it is known.
type answered struct {
	at  int64
	rev int64
}

// answers returns each revision that became known, and when. A revision is known when a client gets
// it in an answer, or when a member has applied it.
func (s *system) answers() (out []answered) {
	for _, c := range s.clients {
		for _, op := range c.ops {
			if !op.open && op.ret != 0 {
				out = append(out, answered{int64(op.ret), op.out.rev})
			} else if r, at, ok := s.truth.effect(op); ok && op.open {
				out = append(out, answered{int64(at), r.Rev})
			}
		}
	}
	return out
}

// effect returns the result of the attempt that has taken effect, and when a member first applied
// it.
func (t *truth) effect(op *operation) (r machine.Result, first time.Duration, ok bool) {
	for _, id := range op.requests {
		at, applied := t.firstApplied(id)
		if applied && t.results[id].Err == nil && (!ok || at < first) {
			r, first, ok = t.results[id], at, true
		}
	}
	return r, first, ok
}

// entries returns the log as it was applied.
func (t *truth) entries() []*raftpb.Entry {
	out := make([]*raftpb.Entry, len(t.known))
	for i := range t.known {
		out[i] = t.known[i].entry
	}
	return out
}
