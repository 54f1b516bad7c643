// Package faultlab names the faults that make one member of three sick: clients reach it, but it
// cannot serve them. Benchmarks and long tests use it, for cairn and for etcd. Package process runs
// the members and makes the faults.
//
// It needs root on Linux, ip and strace. Call Isolate first.
package faultlab
