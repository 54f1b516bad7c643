// Package move moves the cluster below running Kubernetes API servers from etcd to cairn and back,
// member by member, while clients create, change, delete, list and watch objects. Each write that
// was acknowledged must be there, and each watcher must get each event once and in order.
//
// TestCost measures what the same work of an API server costs both stores.
//
//	compat/kubernetes/run.sh move
//
// The API servers are those of k8s.io/apiextensions-apiserver. They serve custom resources with the
// same storage layer and watch cache as kube-apiserver.
package move
