package memory

import "sync/atomic"

// Upkeep counts the bytes that compactions, checks and copies have read from databases. No client
// waits for that work, so its garbage gets no room in the heap. Like the heap, the count belongs to
// the whole process.
var Upkeep atomic.Int64
