package publish

import (
	"regexp"
	"slices"

	"github.com/cairn-kv/cairn/bench/report"
)

// row selects figures of one work for the page.
type row struct {
	work    *regexp.Regexp
	label   string
	metrics []report.Metric
}

func show(work, label string, metrics ...report.Metric) row {
	return row{regexp.MustCompile("^" + work), label, metrics}
}

// The READMEs repeat one figure of most of these rows.
var (
	puts = show("put, 1000 c", "put, 1000 clients",
		report.Throughput, report.P99, report.CPUPerOp)
	putOne = show("put, 1 c", "put, 1 client", report.Throughput)
	gets   = show("linearizable get, 1000 c", "get, 1000 clients", report.Throughput)
	killed = show("3 members: no writes .* killed",
		"3 members: no writes after the leader's process dies", report.Time)
	silent = show("3 members: no writes .* silent",
		"3 members: no writes after the leader's machine fails", report.Time)
	defragment = show("defragment", "large store: defragment after a compaction",
		report.MaxWrite)
	idle = show("3 members: an idle", "an idle member of 3",
		report.CPUPerSecond, report.Memory, report.Private)
	loaded = show("memory with .* after load", "large store: memory", report.Memory,
		report.PageCache)
)

// The summary has one figure of each of these rows, too.
var (
	watchers = show("1000 watchers of a key on .*, 1 writer",
		"1000 watchers get a burst of changes of a key", report.Time)
	oneChange = show("one change for 1000 w", "1000 watchers on 50 connections get one change",
		report.CPUPerOp, report.Mean)
	clusterPuts = show("3 members: put to the leader, 1000 c", "3 members: put, 1000 clients",
		report.Throughput, report.CPUPerOp)
	clusterPutOne = show("3 members: put to the leader, 1 c", "3 members: put, 1 client",
		report.Throughput, report.P99, report.CPUPerOp)
	secureKubernetes = show("3 members with TLS and users: kubernetes, 16 c",
		"3 members, TLS and users: requests as in Kubernetes, 16 clients", report.Throughput)
)

// The text also has the bytes that cairn reads in these rows. No table can compare them, because
// the kernel does not count what etcd reads from its mapped file.
var (
	smallCompaction = show("routine compaction after 5500 .* 20000 keys",
		"compaction after 5500 changes, 20,000 keys of 2 KB", report.CPU)
	largeCompaction = show("routine compaction after 5500 .* 200000 keys",
		"compaction after 5500 changes, 200,000 keys of 2 KB", report.CPU)
)

var joining = show("a new member", "large store: puts while a new member joins",
	report.P99, report.MaxWrite)

// putParts stands in the text, and not in a table.
var putParts = show("3 members: the parts of a put", "",
	report.InClient, report.InSync, report.InApply, report.InNetwork)

// grpcServerRows have a table of their own, because they compare with a library.
var grpcServerRows = []row{
	show("gRPC server: get, 1 c", "1 client", report.OfGRPCGo),
	show("gRPC server: get, 50 c", "50 clients", report.OfGRPCGo),
	show("gRPC server: get, 1000 c", "1000 clients", report.OfGRPCGo),
}

var rows = []row{
	puts, putOne, gets,
	show("secure: linearizable get over TLS, 1000 c", "get over TLS, 1000 clients",
		report.Throughput),
	watchers, oneChange,
	show("lease keep-alive, 1000 c", "lease keep-alive, 1000 clients", report.Throughput),
	show("JSON: get", "get as JSON, 50 clients", report.CPUPerOp),
	show("JSON: put", "put as JSON, 50 clients", report.CPUPerOp),
	show("waits: 3000 c", "3000 clients of `?wait` get a change, against watches as JSON",
		report.Time),
	show("workers: 1 of .* 3000 tasks", "tasks of one `queue work`, against `xargs` and no store",
		report.Throughput),
	show("cairn-client: get", "`cairn-client get`, against `etcdctl get`", report.Time),
	show("commands: a job of", "a job of 0.2 s with `lock --once-per`, against `etcdctl lock`",
		report.Time),
	show("commands: the first render of 2000 f",
		"the first `render` of 2,000 files, against `cp` and `sync`", report.Time),
	show("commands: the preview of undo for 10000 k",
		"the preview of `undo` for 10,000 keys, against `etcdctl get`", report.Time),
	show("commands: services with 2000 i", "`services` with 2,000 instances, against `etcdctl get`",
		report.Time),
	show("v2: put, 1 c", "put of the v2 API, 1 client", report.Throughput),
	show("v2: put, 256 c", "put of the v2 API, 256 clients", report.Throughput, report.CPUPerOp),
	show("kubernetes: 5000 nodes", "requests as in Kubernetes: 5000 nodes renew their leases",
		report.Throughput),
	clusterPuts, clusterPutOne, secureKubernetes,
	show("3 members: the first start", "3 members: the first start", report.Time),
	idle, killed, silent,
	show("3 members: silent leader, cairn's", "silent leader: cairn's Go client with all endpoints",
		report.Time, report.MaxWrite),
	show("3 members: silent leader, etcd's", "silent leader: etcd's Go client with all endpoints",
		report.Time, report.MaxWrite),
	show("5 ms apart", "3 members, 5 ms apart: 1 client renews many leases at the leader",
		report.Throughput),
	loaded,
	show("paced: Kubernetes with 1500 n", "Kubernetes with 1,500 nodes and a compaction",
		report.CPUPerSecond, report.WriteP99, report.ListPage),
	show("values: a page .*, cold", "a page of 500 pods that nobody has read", report.Time),
	show("values: a page .*, read before", "a page of 500 pods that was read before", report.Time),
	show("values: 200 clients", "3 members: 200 clients put 1 KB",
		report.Throughput, report.Memory, report.PageCache),
	show("kill -9 to serving", "large store: restart after `kill -9`", report.Time),
	show("backup of", "large store: backup", report.Time, report.MaxWrite),
	show("restore a backup", "large store: restore", report.Time),
	joining,
	show("compaction of", "large store: compact one revision of each key",
		report.Time, report.MaxWrite),
	defragment,
	show(`delete \d+ keys in one`, "large store: delete all keys", report.MaxWrite),
	show("leased: revoke a lease with half", "large store: revoke a lease with half of the keys",
		report.MaxWrite),
	show("busy: large overwrites", "txns of 100 overwrites of 10 KB, with compactions",
		report.Throughput, report.MaxWrite, report.Size),
	smallCompaction, largeCompaction,
	show("aged by 4320 flushes: start", "a small member that has run for a day: start",
		report.Time, report.OfRestored),
	show("aged by 4320 flushes: backup", "a small member that has run for a day: backup",
		report.Time, report.OfRestored),
	show("aged by 4320 flushes: hash", "a small member that has run for a day: hash of all keys",
		report.Time, report.OfRestored),
}

// publishedRows returns the rows of all tables.
func publishedRows() []row {
	return slices.Concat(pacedRows, rows, grpcServerRows, rivalRows, noisyRows, realRows)
}

// Shows reports whether the pages have figures of this work.
func Shows(work string) bool {
	return slices.ContainsFunc(append(publishedRows(), putParts),
		func(r row) bool { return r.work.MatchString(work) })
}

// figure returns nil if the run lacks it.
func (r row) figure(run *report.Report, m report.Metric) *report.Figure {
	for _, measured := range run.Rows {
		if r.work.MatchString(measured.Work) {
			return measured.Figure(m)
		}
	}
	return nil
}
