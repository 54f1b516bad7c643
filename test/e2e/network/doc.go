// Package network tests clusters of three members while the kernel makes faults: it drops and
// delays packets, stops processes, and makes disks hang, slow or full. Each member has a network
// namespace of its own. Package workload checks the responses that clients got. The faults that
// need no kernel are in test/virtual.
//
// It needs root on Linux. So its tests are skipped unless CAIRN_NETWORK_TESTS=1 is set; run.sh does
// that. They run behind process.Isolate, and leave nothing behind.
//
// TestDoctor uses the same failures for the advice of "cairn doctor". Its cheap rows always run.
package network
