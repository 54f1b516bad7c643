//go:build !sabotage

// Package sabotage reads the switches that break a rule on purpose. Tests set them to show that the
// checkers of the simulator find such defects.
package sabotage

// On reports whether a switch is set. Without the build tag sabotage it is always false, and the
// compiler removes the defect.
func On(bool) bool { return false }
