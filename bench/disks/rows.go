package main

import (
	"context"
	"fmt"

	"github.com/cairn-kv/cairn/bench/disklab"
	"github.com/cairn-kv/cairn/bench/report"
)

// objectSize is that of a usual object of Kubernetes.
const objectSize = 4000

var models = map[string]disklab.Model{
	"cloud": disklab.Cloud, "small": disklab.Small, "poor": disklab.Poor,
}

var syncLoads = []syncLoad{
	{syncMillis: 10, writers: 24, kilobytes: 100},
	{syncMillis: 20, writers: 24, kilobytes: 100},
	{syncMillis: 50, writers: 300, kilobytes: 10},
	{syncMillis: 50, rate: 50, kilobytes: 100},
	{syncMillis: 100, rate: 24, kilobytes: 200, asJSON: true},
	{syncMillis: 50, slowsDown: true, rate: 20, kilobytes: 200, mixed: true},
	{syncMillis: 300, slowsDown: true, rate: 20, kilobytes: 100, asJSON: true},
	{syncMillis: 300, slowsDown: true, rate: 150, kilobytes: 10},
}

// scenes returns all rows, with the sizes that the flags give.
func scenes() []scene {
	usual := clusterConfig{keys: *storeKeys, valueSize: objectSize}
	archived, smallValues := usual, usual
	archived.archive, smallValues.valueSize = true, 500
	fewKeys := clusterConfig{keys: *storeKeys / 10, valueSize: objectSize}
	large := clusterConfig{size: 1, keys: *coldKeys, valueSize: objectSize}
	single := clusterConfig{size: 1, keys: *storeKeys * 5 / 4, valueSize: objectSize}
	small := clusterConfig{size: 1, keys: 100, valueSize: objectSize}
	kubernetes := clusterConfig{kubernetes: true, keys: *storeKeys / 4, valueSize: objectSize}
	all := []scene{
		{clusterConfig: usual, rows: []row{
			upkeepRow("quiet", 3, nil, (*cluster).quiet),
			upkeepRow("a backup", 5, nil, during((*cluster).backUp)),
			upkeepRow("backups to the members' disks", 5, nil, during((*cluster).saveOnEachDisk)),
			upkeepRow("a compaction", 3, (*cluster).overwriteHalf, during((*cluster).compact)),
			upkeepRow("a defragmentation", 3, (*cluster).overwriteAndCompact,
				during((*cluster).defragment)),
			upkeepRow("a new member", 5, nil, during((*cluster).addLearner)), // it stays
		}},
		{clusterConfig: archived, rows: []row{
			upkeepRow("an archive base", 5, nil, during((*cluster).writeBase)),
		}},
		{clusterConfig: fewKeys, rows: []row{
			upkeepRow("an empty page cache", 3, (*cluster).evictFiles, (*cluster).quiet),
		}},
		{clusterConfig: usual, rows: []row{coldValuesRow()}},
		{clusterConfig: single, rows: []row{{
			name:  fmt.Sprintf("wide: %d puts/s, a defragmentation", trickleRate),
			model: disklab.Wide, prepare: (*cluster).overwriteAndCompact, inTurn: true,
			measure: besideTrickle((*cluster).defragment),
			ofEtcd:  targets{timesAtMost(report.Time, 1)}, targets: targets{noFailure},
		}}},
		{clusterConfig: usual, rows: []row{
			steadyRow("small", 300), steadyRow("cloud", 500),
			floodRow("poor", 200, 1.2), floodRow("small", 500, 2.3), floodRow("cloud", 500, 1),
		}},
		{clusterConfig: smallValues, background: true, rows: []row{wearRow("small", 10, 0.3)}},
		{clusterConfig: usual, rows: []row{wearRow("cloud", 500, 0.8)}},
		{clusterConfig: large, rows: []row{coldRow("small", 0.6, (*cluster).listAll,
			fmt.Sprintf("cold start and first list of %d MB", *coldKeys*objectSize/1e6))}},
		{clusterConfig: small, rows: []row{
			coldRow("poor", 1, (*cluster).listAll, "cold start of a small member")}},
		{clusterConfig: kubernetes, rows: append(apiRows("small"), apiRows("poor")...)},
	}
	for _, l := range syncLoads {
		all = append(all, l.scene())
	}
	return all
}

type targets = []report.Target

var noFailure = report.Target{Metric: report.Failed, Bound: report.AtMost}

func timesAtMost(m report.Metric, ratio float64) report.Target {
	return report.Target{Metric: m, Bound: report.TimesAtMost, Value: ratio}
}

func throughput(ratio float64) report.Target {
	return report.Target{Metric: report.Throughput, Bound: report.TimesAtLeast, Value: ratio}
}

var noSlower = targets{timesAtMost(report.P50, 1), timesAtMost(report.P99, 1)}

// upkeepRow allows a p99 of some quiet medians.
func upkeepRow(work string, medians float64, prepare func(*cluster, context.Context) error,
	measure measurement) row {
	return row{name: fmt.Sprintf("poor: %d puts/s, %s", upkeepRate, work), model: disklab.Poor,
		length: *loadLength, prepare: prepare, measure: measure, inTurn: true,
		targets: targets{{Metric: report.OfQuiet, Bound: report.AtMost, Value: medians}, noFailure}}
}

func steadyRow(disk string, rate int) row {
	return row{name: fmt.Sprintf("%s: %d puts/s, steady", disk, rate), model: models[disk],
		length: *loadLength, inTurn: true, ofEtcd: noSlower, targets: targets{noFailure},
		measure: func(c *cluster, ctx context.Context) (report.Sample, error) {
			return c.runLoadFor(ctx, *loadLength, c.steadyStreams(rate)...)
		}}
}

func floodRow(disk string, writers int, gain float64) row {
	return row{name: fmt.Sprintf("%s: flood of %d writers", disk, writers), model: models[disk],
		length: *floodLength, prepare: (*cluster).compact, measure: flood(writers), inTurn: true,
		ofEtcd: targets{throughput(gain), timesAtMost(report.P99, 1)}, targets: targets{noFailure}}
}

func wearRow(disk string, rate int, ratio float64) row {
	return row{name: fmt.Sprintf("%s: bytes written at %d puts/s", disk, rate),
		model: models[disk], length: wearLength(), measure: wear(rate), inTurn: true,
		ofEtcd: targets{timesAtMost(report.DiskWrites, ratio)}, targets: targets{noFailure}}
}

func coldRow(disk string, ratio float64, use func(*cluster, context.Context) error,
	name string) row {
	return row{name: disk + ": " + name, model: models[disk], measure: coldStart(use),
		inTurn: true, ofEtcd: targets{timesAtMost(report.Time, ratio)}}
}

func apiRows(disk string) []row {
	return []row{
		{name: disk + ": API server, load with compactions", model: models[disk],
			length: 2 * *cycle, measure: (*cluster).loadAPI, inTurn: true, ofEtcd: noSlower,
			targets: targets{noFailure}},
		coldRow(disk, 1, (*cluster).restartAPI, "API server, cold restart"),
	}
}
