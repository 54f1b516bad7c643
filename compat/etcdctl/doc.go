// Package etcdctl compares cairn's etcdctl and etcdutl with those of etcd: each command of
// script.txt, in each output format, with its stdout, stderr, exit code and requests.
//
// Both tools talk to one etcd through a proxy. etcd's tool runs first. When cairn's tool sends the
// same request, the proxy repeats the response. So IDs, sizes and hashes need no masks. Package
// v3api compares the responses of the two servers.
package etcdctl
