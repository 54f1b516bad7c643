package measure

import (
	"context"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
)

func times(m report.Metric, x float64) report.Target {
	return report.Target{Metric: m, Bound: report.TimesAtMost, Value: x}
}

func never(m report.Metric, x float64) report.Target {
	return report.Target{Metric: m, Bound: report.Never, Value: x}
}

type targets []report.Target

// scenes returns all rows in the order of the table.
func scenes(p *Plan) []*scene {
	many := fmt.Sprintf("%d clients, %d connections", p.Clients, p.Conns)
	alone := func(work string, f measurement, t ...report.Target) *scene {
		return &scene{rows: []row{{work: work, measure: f, targets: t}}}
	}
	loadPage := func(ctx context.Context, s *subject) error {
		return s.load(ctx, pagePrefix, p.Page)
	}
	watchers := fmt.Sprintf("%d watchers of a key on %d connections, %d events", p.Watchers, p.WatchConns, p.Events)
	return slices.Concat([]*scene{
		alone("put, "+many, putMany,
			report.Target{Metric: report.Throughput, Bound: report.TimesAtLeast, Value: 2.5},
			times(report.CPUPerOp, 0.25), times(report.P99, 0.4)),
		alone("put, 1 client", putOne, times(report.Mean, 0.7)),
		alone(fmt.Sprintf("txn of %d puts, %d clients, %d connections", p.Batch, max(1, p.Clients/10), max(1, p.Conns/10)),
			txns),
		{prepare: loadPage, rows: []row{
			{work: "linearizable get, " + many, measure: linearizable,
				targets: targets{times(report.CPUPerOp, 0.15)}},
			{work: "serializable get, " + many, measure: serializable},
			{work: fmt.Sprintf("range of %d keys, decoded, 4 clients", p.Page), measure: ranges, targets: targets{
				times(report.CPUPerOp, 0.2), {Metric: report.Throughput, Bound: report.TimesAtLeast,
					Value: 2.2}}},
		}},
		alone(watchers+", 1 writer", sameKey(func(*Plan) int {
			return 1
		}), times(report.CPU, 0.2), times(report.Time, 0.5)),
		alone(fmt.Sprintf("%s, %d writers", watchers, p.Writers), sameKey(func(p *Plan) int {
			return p.Writers
		}), times(report.CPU, 0.4), times(report.Time, 0.5)),
		fanOutScene(p),
		alone(fmt.Sprintf("%d watchers of a key each, %d events, %d writers", p.OwnKeys, p.OwnEvents, 4*p.Writers), ownKeys,
			times(report.CPU, 0.3), times(report.Time, 0.5)),
		alone("lease keep-alive, "+many, keepAlives, times(report.CPUPerOp, 0.3),
			report.Target{Metric: report.Throughput, Bound: report.AtLeast, Value: 100_000}),
		alone("lease keep-alive, a stream each time, "+many, keepAlivesOnce, times(report.CPUPerOp, 0.3)),
		secureScene(p),
		clusterScene(p),
		idleScene(),
		firstStartScene(),
		quietScene(),
		secureClusterScene(),
		rivalScene(p),
		distantScene(),
		farScene(p),
		idleStreamsScene(p),
		jsonScene(loadPage),
		waitsScene(),
		grpcServerScene(p),
		v2Scene(p),
		kubernetesScene(p),
		pagedListsScene(p),
		archiveScene(p),
		undoScene(p),
		historyScene(p),
		applyScene(p),
		renderScene(p),
		smallProgramScene(),
		smallGetScene(),
		queueScene(p),
		workerScene(p),
		listingScene(),
		rolloutScene(p),
		autopilotScene(p),
		churnScene(p, p.ChurnKeys/10, 1), churnScene(p, p.ChurnKeys, 0.35),
		agedScene(p),
		large(p),
		{prepare: loadLarge, rows: []row{
			{work: fmt.Sprintf("catch up: a member with %d keys has missed %d puts", p.Keys, p.Space),
				measure: memberReturns, targets: shortWaits},
			{work: fmt.Sprintf("catch up: a new member receives %d keys beside large writes", p.Keys),
				measure: newMemberBesideWrites, once: true},
		}},
		{prepare: loadLarge, rows: []row{{measure: restartUnderLoad,
			work: fmt.Sprintf("crash under load, after a compaction, with %d keys", p.Keys)}}},
		{prepare: loadCompacted, rows: []row{{measure: largeGets,
			work: fmt.Sprintf("after a compaction: get any of %d keys", p.Keys)}}},
		deletion(fmt.Sprintf("clean up: delete %d watched keys, and compact", p.Keys),
			loadLarge, cleanUp),
		deletion(fmt.Sprintf("leased: delete %d keys, %d for each lease", p.Keys, keysPerLease),
			loadWithLeases(keysPerLease), deleteAll),
		revokeOne(p, 0), revokeOne(p, 4000), revokeOne(p, 200), revokeOne(p, 2),
		{rows: []row{{work: fmt.Sprintf("leased: %d keys expire, %d for each lease", p.Keys, keysPerLease),
			measure: keysExpire, once: true, targets: shortWaits}}},
	}, shapeScenes(p), busyScenes(p), noisyScenes(), pacedScenes(p), cornerScenes(p),
		commandScenes(p), valueScenes(p))
}

// loadLarge puts each key of the large store.
func loadLarge(ctx context.Context, s *subject) error {
	return s.loadSized(ctx, loadPrefix, s.plan.Keys, s.plan.ValueSize)
}

// deletion is a scene with one row, whose work deletes keys or revisions that load has put.
func deletion(name string, load func(context.Context, *subject) error, work operation) *scene {
	return &scene{prepare: load, copies: true, rows: []row{{work: name, measure: disturbed(work),
		targets: shortWaits}}}
}

var quickStart = report.Target{Metric: report.Time, Bound: report.AtMost, Value: 5}

// shortWaits are the targets for readers during large work. Writers can wait longer.
var shortWaits = targets{never(report.MaxRead, 0.030)}

// large has the rows for the large store: reads, restarts, and work after every key was
// overwritten.
func large(p *Plan) *scene {
	n := p.Keys
	inTime := targets{{Metric: report.Mean, Bound: report.AtMost, Value: 1e-3}}
	down, byKey := pb.RangeRequest_DESCEND, pb.RangeRequest_KEY
	loaded, restarted := 1.0, 0.8 // memory, compared with that of etcd
	if n*p.ValueSize >= 3e9 {
		loaded, restarted = 0.5, 0.5
	}
	rows := []row{{work: fmt.Sprintf("memory with %d keys, after load", n), once: true,
		measure: memoryInUse, targets: targets{times(report.Memory, loaded)}}}
	// The whole store is read right after a restart, and first as a stream. Otherwise the process
	// would still have memory from a larger response, which would hide the growth.
	rows = append(rows,
		row{work: fmt.Sprintf("backup of %d keys with one revision each", n),
			measure: disturbed(snapshot),
			targets: append(targets{times(report.Time, 0.5)}, shortWaits...)},
		row{work: fmt.Sprintf("restore a backup of %d keys", n), measure: restore,
			targets: targets{times(report.Time, 0.6)}},
		row{work: fmt.Sprintf("first start on the data of an etcd, %d keys", n), measure: takeOver,
			targets: targets{times(report.Time, 0.6)}},
		row{work: fmt.Sprintf("kill -9 to serving with %d keys", n), measure: restart,
			targets: targets{times(report.Time, 0.15), quickStart}},
		row{work: fmt.Sprintf("memory with %d keys, after restart", n), measure: afterRestart,
			targets: targets{times(report.Memory, restarted)}},
		row{work: fmt.Sprintf("all %d keys, stream", n), measure: all(allAsStream),
			targets: targets{times(report.Time, 0.4),
				{Metric: report.Growth, Bound: report.AtMost, Value: 64e6}}},
		row{work: fmt.Sprintf("get any of %d keys", n), measure: largeGets},
		row{work: fmt.Sprintf("all %d keys, pages of 10000", n), measure: all(allInPages),
			targets: targets{times(report.Time, 0.4)}},
		row{work: fmt.Sprintf("all %d keys, one range", n), measure: all(allAtOnce),
			targets: targets{times(report.Time, 0.4)}},
	)
	for _, r := range []struct {
		what string
		q    *pb.RangeRequest
	}{
		{"count only", &pb.RangeRequest{CountOnly: true}},
		{"count only, descending", &pb.RangeRequest{CountOnly: true, SortOrder: down,
			SortTarget: byKey}},
		{"limit 1", &pb.RangeRequest{Limit: 1}},
		{"limit 1, descending", &pb.RangeRequest{Limit: 1, SortOrder: down, SortTarget: byKey}},
		{"limit 500", &pb.RangeRequest{Limit: 500}},
		{"limit 500, descending", &pb.RangeRequest{Limit: 500, SortOrder: down, SortTarget: byKey}},
	} {
		rows = append(rows, row{work: fmt.Sprintf("%s, of %d keys", r.what, n), measure: page(r.q),
			targets: inTime})
	}
	overwritten := &scene{prepare: loadLarge, copies: true, rows: []row{
		{work: "no work, for comparison with compaction", measure: disturbed(nothing)},
		{work: fmt.Sprintf("compaction of %d old revisions", n), measure: disturbed(compaction),
			targets: targets{
				times(report.Time, 0.5), never(report.MaxRead, 0.010)}},
		{work: fmt.Sprintf("defragment, %d keys", n), measure: disturbed(defragment),
			targets: targets{
				times(report.Time, 0.8), never(report.MaxRead, 0.050)}},
		{work: fmt.Sprintf("snapshot save, %d keys", n), measure: disturbed(snapshot), targets: targets{
			times(report.Time, 0.4), never(report.MaxRead, 0.030)}},
		{work: fmt.Sprintf("delete %d keys in one request", n), measure: disturbed(deleteAll),
			targets: targets{
				never(report.MaxRead, 0.030)}},
	}}
	joining := &scene{slow: true, then: overwritten, rows: []row{
		{work: fmt.Sprintf("a new member receives %d keys", n), measure: newMember,
			targets: shortWaits},
	}}
	return &scene{prepare: loadLarge, slow: true, rows: rows, then: joining}
}
