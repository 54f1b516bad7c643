package publish

import (
	"cmp"
	"slices"

	"github.com/cairn-kv/cairn/bench/report"
)

// readmeHeadlines are the figures that the READMEs show, whatever their results are.
var readmeHeadlines = []headline{
	{"a registry of 2,000 instances", report.CPUPerSecond},
	{puts.label, report.Throughput},
	{silent.label, report.Time},
	{idle.label, report.Memory},
}

// readmeLine is one figure of the READMEs.
type readmeLine struct {
	line
	Rival string // the other store, if that is not etcd
}

// ReadmeLines returns the headlines, and then the losses that a user would notice: the worst one at
// an ordinary load, and the worst one against each rival.
func (v view) ReadmeLines() (shown []readmeLine) {
	var ordinary []line
	for _, load := range v.Paced {
		ordinary = append(ordinary, load.Lines()...)
	}
	all := slices.Concat(v.Ahead, v.Others, ordinary)
	for _, h := range readmeHeadlines {
		if i := slices.IndexFunc(all, func(l line) bool { return h == l.headline() }); i >= 0 {
			shown = append(shown, readmeLine{line: all[i]})
		}
	}

	// The idle member stands for the memory of all small clusters.
	ordinary = slices.DeleteFunc(ordinary, func(l line) bool {
		return l.Metric == report.Memory || l.Metric == report.Private
	})
	if l, loses := worstLoss(ordinary); loses && !slices.Contains(readmeHeadlines, l.headline()) {
		shown = append(shown, readmeLine{line: l})
	}
	for _, rival := range v.Rivals {
		if l, loses := worstLoss(rival.Lines); loses {
			shown = append(shown, readmeLine{l, rival.Name})
		}
	}
	return shown
}

// IsRenewal reports whether the figure is the time of a renewal, whose loss needs its reason.
func (l readmeLine) IsRenewal() bool { return l.Metric == report.RenewalP99 }

func (l line) headline() headline { return headline{l.Label, l.Metric} }

// worstLoss returns the loss with the largest ratio. A count that is zero for etcd has no ratio.
func worstLoss(all []line) (worst line, found bool) {
	losses := slices.DeleteFunc(slices.Clone(all), func(l line) bool {
		return !l.IsLoss() || l.Etcd.Median() == 0
	})
	if len(losses) == 0 {
		return line{}, false
	}
	byGain := func(a, b line) int { return cmp.Compare(a.Gain(), b.Gain()) }
	return slices.MinFunc(losses, byGain), true
}

// chineseLabels has the rows that the READMEs always show, and those that have had a loss.
var chineseLabels = map[string]string{
	"100 puts and 100 gets a second": "每秒 100 次写入和 100 次读取",
	"a registry of 300 instances":    "300 个实例的注册中心",
	"a registry of 2,000 instances":  "2,000 个实例的注册中心",
	"a registry of 500 instances":    "500 个实例的注册中心",
	"a registry of 1,000 instances":  "1,000 个实例的注册中心",
	"a registry of 1,500 instances":  "1,500 个实例的注册中心",
	"Kubernetes with 100 nodes":      "100 个节点的 Kubernetes",
	"Kubernetes with 2,000 nodes":    "2,000 个节点的 Kubernetes",

	puts.label:   "1000 个客户端写入",
	silent.label: "Leader 所在的机器故障后无法写入",
	idle.label:   "三成员集群中的空闲成员",

	"put, 1 client":   "三成员集群，1 个客户端写入",
	"put, 8 clients":  "三成员集群，8 个客户端写入",
	"put, 50 clients": "三成员集群，50 个客户端写入",
}

var chineseMetrics = map[report.Metric]string{
	report.CPUPerSecond: "每秒占用的 CPU 时间",
	report.Memory:       "常驻内存",
	report.Private:      "匿名内存",
	report.PageCache:    "数据库占用的页缓存",
	report.P99:          "p99 延迟",
	report.RenewalP99:   "续约的 p99 延迟",
	report.Throughput:   "吞吐量",
	report.Time:         "时长",
}

// ChineseName keeps the English words where it has no Chinese ones, so that no loss is left out.
func (l readmeLine) ChineseName() string {
	return cmp.Or(chineseLabels[l.Label], l.Label) + "：" +
		cmp.Or(chineseMetrics[l.Metric], l.MetricName())
}
