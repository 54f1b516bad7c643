// Package integration takes the place of the package with that name in etcd's tests. It has the
// names that the tests of the client use, and gives them server processes in network namespaces.
//
// Command etcdtests copies it beside etcd's tests, and changes its imports like theirs.
package integration
