package memory

// Merges is the number of merges that the engine may run at once. A merge can keep a processor
// busy, and most of them belong to the clients. More than four would only share the disk.
func (l Limit) Merges(processors int) int {
	return min(max(1, processors/3), int(l.Count(256<<20, 4)))
}
