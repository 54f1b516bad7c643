// Package layouts runs a member and the offline commands among links, mounts, read-only directories
// and other users. It needs root: the mounts exist only in namespaces that the test makes.
//
//	go test -tags e2e ./test/e2e/layouts
package layouts
