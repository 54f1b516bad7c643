package publish

import (
	"cmp"
	"slices"

	"github.com/cairn-kv/cairn/bench/report"
)

// readmeHeadlines are the figures of the READMEs. If the worst loss is none of them, it takes the
// place of the last one.
var readmeHeadlines = []headline{
	{"a registry of 2,000 instances", report.CPUPerSecond},
	{"Kubernetes with 2,000 nodes", report.Memory},
	{puts.label, report.Throughput},
	{silent.label, report.Time},
	{"Kubernetes with 2,000 nodes", report.P99},
}

// readmeLine is one figure of the READMEs.
type readmeLine struct {
	line
	IsWorst bool
}

// ReadmeLines returns the figures of the READMEs, as far as the run has them.
func (v view) ReadmeLines() (shown []readmeLine) {
	all := slices.Concat(v.Ahead, v.Others, v.Real, v.Summary.Conditions)
	for _, load := range v.Paced {
		all = append(all, load.Lines()...)
	}
	worst, loses := worstLoss(all)
	wanted := slices.Clone(readmeHeadlines)
	if loses && !slices.Contains(wanted, worst) {
		wanted[len(wanted)-1] = worst
	}

	for _, h := range wanted {
		i := slices.IndexFunc(all, func(l line) bool { return h == headline{l.Label, l.Metric} })
		if i >= 0 {
			shown = append(shown, readmeLine{all[i], h == worst})
		}
	}
	return shown
}

// worstLoss names the loss with the largest ratio. A count that is zero for etcd has no ratio.
func worstLoss(all []line) (worst headline, found bool) {
	losses := slices.DeleteFunc(slices.Clone(all), func(l line) bool {
		return !l.IsLoss() || l.Etcd.Median() == 0
	})
	if len(losses) == 0 {
		return headline{}, false
	}
	l := slices.MinFunc(losses, func(a, b line) int { return cmp.Compare(a.Gain(), b.Gain()) })
	return headline{l.Label, l.Metric}, true
}

// chineseLabels has the rows that the READMEs always show, and those that have had a loss.
var chineseLabels = map[string]string{
	"100 puts and 100 gets a second": "每秒 100 次写入和 100 次读取",
	"a registry of 200 instances":    "200 个实例的注册中心",
	"a registry of 2,000 instances":  "2,000 个实例的注册中心",
	"Kubernetes with 100 nodes":      "100 个节点的 Kubernetes",
	"Kubernetes with 2,000 nodes":    "2,000 个节点的 Kubernetes",

	puts.label:   "1000 个客户端写入",
	silent.label: "Leader 所在的机器故障后无法写入",
	idle.label:   "三成员集群中的空闲成员",

	"a page of 500 pods that nobody has read":                 "首次读取一页 500 个 Pod",
	"a small member that has run for a day: hash of all keys": "对运行了一天的小成员计算所有键的哈希",
}

var chineseMetrics = map[report.Metric]string{
	report.CPUPerSecond: "每秒占用的 CPU 时间",
	report.Memory:       "常驻内存",
	report.Private:      "不含程序文件的常驻内存",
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
