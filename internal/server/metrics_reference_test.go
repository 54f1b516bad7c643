package server

import (
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/grpcproxy"
	"github.com/cairn-kv/cairn/internal/config"
)

var rewriteMetrics = flag.Bool("rewrite-metrics", false, "write the tables of "+metricsPage)

const (
	metricsPage    = "../../docs/guide/metrics.md"
	metricsCommand = "go test ./internal/server -run TestMetricsReference -rewrite-metrics"
	metricsMark    = "<!-- The rest of this page is generated: " + metricsCommand + " -->\n"
)

// The page has each metric that a member with all options registers.
func TestMetricsReference(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the page has the metrics of Linux")
	}
	anyPort := []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	cfg := config.Default()
	cfg.DataDir, cfg.Logger = t.TempDir(), slog.New(slog.DiscardHandler)
	cfg.ListenClientURLs, cfg.ListenPeerURLs = anyPort, anyPort
	cfg.Metrics, cfg.MetricsPrefixes = config.MetricsExtensive, 1
	cfg.AuditLog.File = filepath.Join(t.TempDir(), "audit.log")
	cfg.Archive.URL, cfg.Archive.KeyFile = t.TempDir(), "none"
	s, err := Start(t.Context(), cfg)
	require.NoError(t, err)
	rows := metricRows(t, s.registry)
	require.NoError(t, s.Stop())
	proxy := prometheus.NewRegistry()
	grpcproxy.NewMetrics(proxy)

	page, err := os.ReadFile(metricsPage)
	require.NoError(t, err)
	head, _, found := strings.Cut(string(page), metricsMark)
	require.True(t, found)
	want := head + metricsMark
	want += takeMetricTable(rows, "Only in cairn", "^. `cairn_")
	empty := takeMetricTable(rows, "Always empty", `\| Always (empty|0)`)
	want += takeMetricTable(rows, "As in etcd", "") + empty
	want += takeMetricTable(metricRows(t, proxy), "The gRPC proxy", "")
	if *rewriteMetrics {
		require.NoError(t, os.WriteFile(metricsPage, []byte(want), 0o644))
	} else if want != string(page) {
		t.Errorf("%s is out of date: %s", metricsPage, metricsCommand)
	}
}

// metricRows returns rows of a table by name. It reads descriptions, because a scrape lacks the
// metrics that have no value yet. A description shows its fields only as text.
func metricRows(t *testing.T, registry *prometheus.Registry) map[string]string {
	const quoted = `"(?:[^"\\]|\\.)*"`
	fields := regexp.MustCompile(`fqName: "(\w+)", help: (` + quoted +
		`).*constLabels: \{(.*)\}, variableLabels: \{(.*)\}\}`)
	value := regexp.MustCompile(`=` + quoted + `|,`)
	descriptions := make(chan *prometheus.Desc)
	go func() {
		defer close(descriptions)
		registry.Describe(descriptions)
	}()
	rows := map[string]string{}
	for d := range descriptions {
		m := fields.FindStringSubmatch(d.String())
		require.NotNil(t, m, d.String())
		if strings.HasPrefix(m[1], "go_") || strings.HasPrefix(m[1], "process_") {
			continue
		}
		help, err := strconv.Unquote(m[2])
		require.NoError(t, err)
		labels := strings.Fields(value.ReplaceAllString(m[3]+","+m[4], " "))
		rows[m[1]] = fmt.Sprintf("| `%s` | %s | %s |\n", m[1], strings.Join(labels, ", "),
			strings.ReplaceAll(help, "|", `\|`))
	}
	return rows
}

// takeMetricTable moves the rows that match into a section of the page.
func takeMetricTable(rows map[string]string, title, pattern string) string {
	table := "\n## " + title + "\n\n| metric | labels | meaning |\n| --- | --- | --- |\n"
	wanted := regexp.MustCompile(pattern)
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		if wanted.MatchString(rows[name]) {
			table += rows[name]
			delete(rows, name)
		}
	}
	return table
}
