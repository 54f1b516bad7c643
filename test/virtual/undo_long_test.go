//go:build long

package virtual_test

func init() { *undoSeeds = 2 * len(undoMistakes) }
