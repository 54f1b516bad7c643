// Package network tests clusters of three members through the official client. Each member has a
// network namespace of its own. The tests cut the network between members, kill or stop processes,
// and make disks hang, slow or full. Porcupine checks the responses that clients got.
//
// It needs root on Linux, and makes namespaces and loop mounts. So its tests are skipped unless
// CAIRN_NETWORK_TESTS=1 is set; run.sh does that. The names of all that it makes begin with a
// prefix, no other namespace can reach it, and it is removed at the end.
//
// TestDoctor uses the same failures for the advice of "cairn doctor". Its cheap rows always run.
package network
