// Package frameworks runs the service discovery of real frameworks on cairn, and beside a real etcd
// where the two differ. It is a module of its own, because the frameworks have many dependencies.
package frameworks
