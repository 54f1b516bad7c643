// Package usecases runs typical applications with outside tools: curl, etcdctl, the v2 proxy, and
// processes that hold a lock. run.sh runs all. The applications that need only an API run in
// virtual time: see the stories in test/virtual.
package usecases
