//go:build long

package virtual_test

func init() { fixedSeeds = 20 }
