//go:build !linux || !cgo

package malloc

func mapBlocksFrom(int) {}
