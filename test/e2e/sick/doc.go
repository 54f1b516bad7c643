// Package sick tests what Kubernetes, other clients, tools and proxies get from a cluster with one
// sick member. run.sh installs them, and runs the tests.
package sick
