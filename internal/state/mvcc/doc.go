// Package mvcc is the keyspace with its history. It does not know clients, clocks, the log, or when
// leases end. It only puts, deletes and compacts.
//
// # The data structure
//
// Each change of a key is a record: the encoded KeyValue of the API. The engine has all records, in
// the order of their revisions. An index in memory finds them by key:
//
//	engine: revision -> record       written once; only a compaction deletes it
//
//	index:  inner {epoch, weight, separators, children}     a B+tree (tree.go, node.go)
//	          leaf {epoch, weight, refs}                    (leaf.go)
//	            ref -> the newest record, in a slab         (arena.go, record.go)
//	                   and the revisions of the older ones  (item.go)
//	          mark: all keys of the subtree are deleted     (deletion.go)
//
// A weight is the number and the size of the live keys below a node, so a count takes O(log n).
// Slabs and most leaves have no pointers, so the garbage collector does not read them. For that,
// node.go and record.go use package unsafe.
//
// Only the values in use stay in memory: the most recent ones, and those of keys that are read
// again and again (usage.go). The arena evicts the others, and keeps the rest of their records as
// stubs (evict.go). A read needs the engine only for an old revision or an evicted value, which
// then comes back (warm.go).
//
// # One writer, many readers
//
//	b := eng.NewBatch()
//	for each transaction {
//		s.Put(b, key, value, lease) // or Delete. Peek shows the open transaction
//		s.End()                     // the next revision
//	}
//	s.EndBatch(b)
//	eng.Commit(b)
//	view, changes := s.View(), s.TakeChanges() // for readers, and for watchers
//
// A [View] keeps the root of the tree, and ends the epoch. The writer changes a node of the present
// epoch in place, and copies an older one first. So readers take no lock.
//
// Between batches, the writer does long work in short steps:
//
//	s.Step(b, n)    // removes the records of a compaction
//	s.Sweep(n)      // turns marks into tombstones
//	s.FreeMemory(n) // evicts values, and empties sparse slabs
//	s.Return(n)     // takes values into memory that views have read
//	s.Warm(values)  // does the same for a scan of another goroutine
//	s.Save(b, n)    // copies the index into the engine
//
// [Options.Open] builds the index from that copy and the later records, or from all records.
//
// # Invariants
//
//   - A view never changes. A read of a record that a compaction has removed since fails with
//     [wire.ErrCompacted], and never returns another value.
//   - A record in a slab is never overwritten, so a response can refer to it without a copy.
//   - A value is evicted only after the engine has it.
//   - [Options] and the steps above change no result. Members may differ in both.
//   - The records are the truth. A start can do without the saved index and its journal.
//
// docs/format/db.md has the bytes.
package mvcc
