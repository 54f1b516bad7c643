//go:build long

package cairnctl

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/cli/etcd/etcdctl"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
)

// programKeys returns the puts of 5 instances and 100 tasks for each job, and of other keys.
func programKeys(jobs, others int, lease client.LeaseID) (puts []client.Op) {
	now, leased := time.Now(), client.WithLease(lease)
	for n := range jobs {
		name := fmt.Sprint("jobs/", n)
		r := jobrecord.Next(nil, "vm1", name+"/1a", now, time.Hour)
		r.Ended, r.Result = now, []string{"exit status 3", jobrecord.OK}[min(n%10, 1)]
		puts = append(puts, client.OpPut(name+jobrecord.Suffix, r.Encode()))
	}
	record := roster.Record{Phase: roster.Serving, Machine: "vm1", Since: now}.Encode()
	for n := range 5 * jobs {
		service, address := fmt.Sprint("services/", n/10), fmt.Sprint("10.0.0.1:", n)
		puts = append(puts, client.OpPut(roster.Prefix(service)+address, record, leased),
			client.OpPut(roster.Prefix(service)+address+roster.AliveSuffix, "", leased),
			client.OpPut(service+"/"+address, `{"Addr":"`+address+`"}`, leased))
	}
	for n := range 100 * jobs {
		id := keylayout.TaskID(now.Add(time.Duration(n)))
		puts = append(puts, client.OpPut(fmt.Sprintf("queues/%d/%s", n/10_000, id), "task"))
		if n%10_000 == 0 {
			puts = append(puts, client.OpPut(keylayout.MarkKey(fmt.Sprint("queues/", n/10_000)),
				""))
		}
	}
	for n := range others {
		puts = append(puts, client.OpPut(fmt.Sprintf("settings/%07d", n), "value"))
	}
	return puts
}

func BenchmarkPrograms(b *testing.B) {
	for _, size := range [][2]int{{100, 0}, {100, 500_000}, {1000, 0}} {
		b.Run(fmt.Sprintf("jobs=%d,others=%d", size[0], size[1]), func(b *testing.B) {
			benchmarkPrograms(b, size[0], size[1])
		})
	}
}

// benchmarkPrograms adds a task before each call, so that no call gets the report of another one.
func benchmarkPrograms(b *testing.B, jobs, others int) {
	cfg := cairn.DefaultConfig()
	cfg.DataDir, cfg.Logger, cfg.MetricsPrefixes = b.TempDir(), slog.New(slog.DiscardHandler), 1
	cfg.ListenClientURLs = []url.URL{{Scheme: "http", Host: ports.Free(b)}}
	cfg.ListenPeerURLs = []url.URL{{Scheme: "http", Host: ports.Free(b)}}
	cfg.AdvertiseClientURLs, cfg.MaxTxnOps = cfg.ListenClientURLs, 2000
	s, err := cairn.Start(b.Context(), cfg)
	require.NoError(b, err)
	defer func() { require.NoError(b, s.Stop()) }()
	endpoint := cfg.ListenClientURLs[0].String()
	c, err := client.NewFromURL(endpoint)
	require.NoError(b, err)
	defer func() { _ = c.Close() }()
	lease, err := c.Grant(b.Context(), 3600)
	require.NoError(b, err)
	for puts := range slices.Chunk(programKeys(jobs, others, lease.ID), 2000) {
		_, err := c.Txn(b.Context()).Then(puts...).Commit()
		require.NoError(b, err)
	}

	body := func(resp *http.Response, err error) string {
		require.NoError(b, err)
		text, err := io.ReadAll(resp.Body)
		require.NoError(b, err)
		require.NoError(b, resp.Body.Close())
		return string(text)
	}
	scrape := func() string { return body(http.Get(endpoint + "/metrics")) }
	began := time.Now()
	for loading := true; loading; {
		loading = !strings.Contains(scrape(), "cairn_programs_known 1")
	}
	first := time.Since(began)

	for name, call := range map[string]func() string{
		"scrape": scrape,
		"route": func() string {
			return body(http.Post(endpoint+"/cairn/v1/inspect/overview", "application/json",
				strings.NewReader("{}")))
		},
		"doctor": func() string {
			var out strings.Builder
			p := etcdctl.Program{Args: []string{"--endpoints", endpoint}, Short: []string{"doctor"},
				Stdout: &out, Stderr: &out, Environ: []string{}, Context: b.Context(),
				Extend: AddCommands}
			p.Run()
			return out.String()
		},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				_, err := c.Put(b.Context(), "queues/0/"+keylayout.TaskID(time.Now()), "task")
				require.NoError(b, err)
				b.StartTimer()
				require.Contains(b, call(), "jobs/0")
			}
			b.ReportMetric(first.Seconds()*1000, "ms/first-scrape")
		})
	}
}
