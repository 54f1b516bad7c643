//go:build sabotage

package sabotage

// On reports whether a switch is set.
func On(set bool) bool { return set }
