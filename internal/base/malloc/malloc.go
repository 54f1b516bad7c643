// Package malloc tunes the allocator of C, which the engine uses in a build with cgo.
package malloc

// ReturnLargeBlocks gives large blocks back to the system when they are freed. Otherwise glibc
// keeps them in the arena of each thread, where no limit of Go counts them.
func ReturnLargeBlocks() { mapBlocksFrom(256 << 10) }
