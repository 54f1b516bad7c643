package publish

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/bench/report"
)

// figuresOf returns the rows of a README's table of figures, without its two lines of header.
func figuresOf(readme string) []string {
	_, figures, _ := strings.Cut(readme, begin)
	figures, _, _ = strings.Cut(figures, end)
	return regexp.MustCompile(`(?m)^\|.*$`).FindAllString(figures, -1)[2:]
}

func TestTheReadmesShowTheLossesThatAUserWouldNotice(t *testing.T) {
	compare := func(work string, m report.Metric, etcd, cairn float64) *report.Row {
		return &report.Row{Work: work, Etcd: []report.Sample{{m: etcd}},
			Cairn: []report.Sample{{m: cairn}}}
	}
	againstZooKeeper := func(work string, other, cairn float64) *report.Row {
		return &report.Row{Work: work, Cairn: []report.Sample{{report.Throughput: cairn}},
			Rivals: []report.Rival{{Name: report.ZooKeeper,
				Samples: []report.Sample{{report.Throughput: other}}}}}
	}
	pages, err := render(root, &report.Report{Rows: []*report.Row{
		compare("aged by 4320 flushes: hash", report.Time, 0.001, 0.1),
		compare("3 members: an idle member", report.Memory, 30e6, 60e6),
		compare("paced: a registry of 300 instances", report.Memory, 10e6, 90e6),
		compare("paced: Kubernetes with 100 nodes", report.P99, 0.01, 0.015),
		compare("paced: Kubernetes with 2000 nodes", report.P99, 0.01, 0.02),
		againstZooKeeper("rivals: put, 1 client", 2000, 1000),
		againstZooKeeper("rivals: put, 50 clients", 2000, 3000),
	}})
	require.NoError(t, err)

	require.Equal(t, []string{
		"| an idle member of 3: resident memory (**cairn loses**) | 60.0 MB | 30.0 MB |",
		"| Kubernetes with 2,000 nodes: latency, p99 (**cairn loses**) | 20.0 ms | 10.0 ms |",
		"| 3 members: put, 1 client: throughput (**cairn loses**) | 1,000/s | 2,000/s (ZooKeeper) |",
	}, figuresOf(pages["README.md"]))
	require.Equal(t, "| 三成员集群，1 个客户端写入：吞吐量（**cairn 落后**） | 1,000/s | 2,000/s (ZooKeeper) |",
		figuresOf(pages["README.zh-CN.md"])[2])
}

func TestALossWithoutARatioIsNotTheWorst(t *testing.T) {
	worst, found := worstLoss([]line{measuredOnce("a fault", report.Failed, 0, 1),
		measuredOnce("a backup", report.Time, 1, 2), measuredOnce("a start", report.Time, 2, 1)})
	require.True(t, found)
	require.Equal(t, headline{"a backup", report.Time}, worst.headline())
}
