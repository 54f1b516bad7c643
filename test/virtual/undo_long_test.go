//go:build long

package virtual_test

func init() { *undoSeeds, *extentSeeds = 2*len(undoMistakes), 8 }
