package memory

import "runtime"

// Processors is the number of processors that work with values may use at once: reads of history,
// reads of ranges, and the loading of the index. Such work holds memory outside of all pools, and a
// container with little memory often sees all cores of a large machine.
//
// Each processor needs a part of the limit that follows maxRequestBytes, because a read holds the
// largest value several times: in two forms of its block, as a record, and in a response.
func (l Limit) Processors(maxRequestBytes int) int {
	// Stored values may be from a time with the default of the flag. And operators set the flag far
	// above etcd's advice of 10 MiB to turn it off, which must not cost them their processors.
	value := min(max(int64(maxRequestBytes), 2<<20), 10<<20)
	return min(runtime.GOMAXPROCS(0), int(l.Count(16*value, 1<<20)))
}

// Merges is the number of merges that the engine may run at once. A merge can keep a processor
// busy, and most of them belong to the clients. More than four would only share the disk.
func (l Limit) Merges() int {
	return min(max(1, runtime.GOMAXPROCS(0)/3), int(l.Count(256<<20, 4)))
}
