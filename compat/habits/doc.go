// Package habits compares what a naive program sees of etcd and of cairn, beside concurrent clients
// and short faults: how events are divided into responses and HTTP chunks, whether a response is
// empty, which calls end, and counters. Programs rely on more than the protocol promises.
//
// It needs root on Linux. `.ci/run compat` runs the comparison, and `.ci/run libraries` runs the
// client libraries of other projects through the same scene.
package habits
