package limits

import (
	"bytes"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/state/digest"
	"github.com/cairn-kv/cairn/internal/storage/engine"
)

// recordPrefix begins the keys of rules in the space Cluster. The kind, a slash and the name
// follow. etcd and its tools ignore these keys.
const recordPrefix = "cairnLimit/"

func recordKey(t *Target) []byte {
	return append([]byte(recordPrefix+string(t.Kind)+"/"), t.Name...)
}

// Table is the table for its writer. Only one goroutine may use it.
type Table struct {
	set *Set // nil without rules
}

// Open reads the table from the engine.
func Open(eng engine.Engine) (*Table, error) {
	t := &Table{}
	var rules []*Rule
	var bad error
	end := (&Target{Name: []byte(recordPrefix)}).Range().Hi
	err := eng.Scan(engine.Cluster, []byte(recordPrefix), []byte(end), func(k, v []byte) bool {
		r, err := ParseRule(v)
		if err == nil && !bytes.Equal(recordKey(&r.Target), k) {
			err = fmt.Errorf("the record belongs to %v", &r.Target)
		}
		if err != nil {
			bad = fmt.Errorf("limits: record %q: %w", k, err)
			return false
		}
		rules = append(rules, r)
		return true
	})
	if bad == nil {
		bad = err
	}
	if bad != nil {
		return nil, bad
	}
	if err := t.replace(rules); err != nil {
		return nil, fmt.Errorf("limits: %w", err)
	}
	return t, nil
}

// View returns the present rules, or nil if there are none.
func (t *Table) View() *Set { return t.set }

// Digest returns the checksum of all rules.
func (t *Table) Digest() digest.Sum {
	if t.set == nil {
		return 0
	}
	return t.set.sum
}

// Set adds a rule, or replaces the rule of the same target.
func (t *Table) Set(b engine.Batch, r *Rule) error {
	if err := t.replace(append(t.others(&r.Target), r)); err != nil {
		return status.Errorf(codes.FailedPrecondition, "cairn: %v", err)
	}
	b.Set(engine.Cluster, recordKey(&r.Target), r.Append(nil))
	return nil
}

// Remove removes the rule of a target.
func (t *Table) Remove(b engine.Batch, x *Target) error {
	rest := t.others(x)
	if len(rest) == t.set.Len() {
		return status.Errorf(codes.NotFound, "cairn: there is no limit for %v", x)
	}
	if err := t.replace(rest); err != nil {
		// impossible: fewer rules cannot violate a limit
		return status.Errorf(codes.Internal, "cairn: %v", err)
	}
	b.Delete(engine.Cluster, recordKey(x))
	return nil
}

// others returns the rules of all other targets.
func (t *Table) others(x *Target) []*Rule {
	return slices.DeleteFunc(slices.Collect(t.set.All()), func(r *Rule) bool {
		return r.Kind == x.Kind && bytes.Equal(r.Name, x.Name)
	})
}

func (t *Table) replace(rules []*Rule) error {
	s, err := newSet(rules)
	if err == nil {
		t.set = s
	}
	return err
}
