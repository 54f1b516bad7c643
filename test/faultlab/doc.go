// Package faultlab runs clusters of cairn or etcd in which one member is sick: clients reach it,
// but it cannot serve them. Benchmarks and long tests use it.
//
// It needs root on Linux, ip, nft and strace. Call Isolate first. All traffic then stays on the
// loopback of a new network namespace, and all members end with the program.
package faultlab
