// Package callers lets real callers find a program in Python that "cairn run" has registered. Its
// tests have the build tag e2e, and run.sh installs the programs that they need.
package callers
