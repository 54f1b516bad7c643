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

func TestTheReadmesShowTheWorstLoss(t *testing.T) {
	kubernetes := &report.Row{Work: "paced: Kubernetes with 2000 nodes",
		Etcd:  []report.Sample{{report.Memory: 200e6, report.P99: 0.02}},
		Cairn: []report.Sample{{report.Memory: 400e6, report.P99: 0.01}}}
	pagesWith := func(etcd, cairn float64) map[string]string {
		overwrites := &report.Row{Work: "busy: large overwrites",
			Etcd:  []report.Sample{{report.Size: etcd}},
			Cairn: []report.Sample{{report.Size: cairn}}}
		pages, err := render(root, &report.Report{Rows: []*report.Row{kubernetes, overwrites}})
		require.NoError(t, err)
		return pages
	}

	const load = "| Kubernetes with 2,000 nodes: "
	require.Equal(t, []string{
		load + "resident memory (**cairn's worst loss**) | 400.0 MB | 200.0 MB |",
		load + "latency, p99 | 10.0 ms | 20.0 ms |",
	}, figuresOf(pagesWith(100e6, 150e6)["README.md"]))

	pages := pagesWith(100e6, 300e6)
	const size = "txns of 100 overwrites of 10 KB, with compactions"
	require.Equal(t, []string{
		load + "resident memory (**cairn loses**) | 400.0 MB | 200.0 MB |",
		"| " + size + ": largest size of the database (**cairn's worst loss**) " +
			"| 300.0 MB | 100.0 MB |",
	}, figuresOf(pages["README.md"]))
	require.Equal(t, []string{
		"| 2,000 个节点的 Kubernetes：常驻内存（**cairn 落后**） | 400.0 MB | 200.0 MB |",
		"| " + size + "：largest size of the database（**cairn 落后最多的一项**） " +
			"| 300.0 MB | 100.0 MB |",
	}, figuresOf(pages["README.zh-CN.md"]))
}

func TestALossWithoutARatioIsNotTheWorst(t *testing.T) {
	worst, found := worstLoss([]line{measuredOnce("a fault", report.Failed, 0, 1),
		measuredOnce("a backup", report.Time, 1, 2), measuredOnce("a start", report.Time, 2, 1)})
	require.True(t, found)
	require.Equal(t, headline{"a backup", report.Time}, worst)
}
