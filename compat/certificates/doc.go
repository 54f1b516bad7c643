// Package certificates compares which peers the TLS listeners of etcd and cairn accept. It is a
// package of its own, because its test replaces the resolver of the process.
package certificates
