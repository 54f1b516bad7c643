package machine

import "github.com/cairn-kv/cairn/internal/wire"

// OpCounts counts operations on keys as etcd's store does, for the metrics etcd_mvcc_*. There, a
// compare is a range, and so is the read of a previous value.
type OpCounts struct {
	Ranges   int
	Puts     int
	Deletes  int
	PutBytes int
	// Txns counts the transactions of etcd's store that have several operations. A txn that writes
	// needs two of them: one for its compares, and one for its requests.
	Txns int
}

func (c *OpCounts) operations() int { return c.Ranges + c.Puts + c.Deletes }

// addStoreTxn adds the operations of one transaction of etcd's store.
func (c *OpCounts) addStoreTxn(t OpCounts) {
	c.Ranges += t.Ranges
	c.Puts += t.Puts
	c.Deletes += t.Deletes
	c.PutBytes += t.PutBytes
	if t.operations() > 1 {
		c.Txns++
	}
}

// countPrevious counts the read that a put may need.
func (c *OpCounts) countPrevious(p *wire.PutRequest) {
	if p.PrevKV || p.IgnoreValue || p.IgnoreLease {
		c.Ranges++
	}
}

// commandOps are the operations of the command that is being applied.
type commandOps struct {
	checks  OpCounts // before a txn executes its requests
	changes OpCounts
	gets    int // the ranges among the requests of a txn
}

// end passes the counts on, and begins the next command.
func (c *commandOps) end(r *Result, eff *Effects) {
	eff.Ops.addStoreTxn(c.checks)
	eff.Ops.addStoreTxn(c.changes)
	r.gets, r.otherOps = int32(c.gets), int32(c.changes.operations())
	*c = commandOps{}
}

// AnswerOps returns what the member that answers a command counts beyond Effects.Ops. In etcd, only
// this member executes the ranges of a txn that writes.
func (r *Result) AnswerOps() OpCounts {
	c := OpCounts{Ranges: int(r.gets)}
	if r.otherOps <= 1 && r.otherOps+r.gets > 1 {
		c.Txns = 1
	}
	return c
}
