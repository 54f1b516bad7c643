package measure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/bench/report"
)

// partHistograms names the metrics of the leader that time a part of a put.
var partHistograms = map[report.Metric]string{
	report.InSync:  "etcd_disk_wal_fsync_duration_seconds",
	report.InApply: "etcd_server_apply_duration_seconds",
}

// putParts splits the latency of a single writer. A serializable get shows the time between client
// and leader. The time between the members is what remains.
func putParts(ctx context.Context, s *subject) (report.Sample, error) {
	before, err := s.metricSums(ctx)
	if err != nil {
		return nil, err
	}
	puts, err := putOne(ctx, s)
	if err != nil {
		return nil, err
	}
	after, err := s.metricSums(ctx)
	if err != nil {
		return nil, err
	}
	get := body(&pb.RangeRequest{Key: key(pagePrefix, 0), Serializable: true})
	gets, err := s.closedLoop(ctx, 1, 1,
		func(_ context.Context, _ int, c *grpc.ClientConn) (call, error) {
			return func(ctx context.Context) error {
				return c.Invoke(ctx, methodRange, get, new(int), raw)
			}, nil
		})
	if err != nil {
		return nil, err
	}
	sample := report.Sample{report.Mean: puts[report.Mean], report.InClient: gets[report.Mean],
		report.InNetwork: puts[report.Mean] - gets[report.Mean]}
	for part, name := range partHistograms {
		count := after[name+"_count"] - before[name+"_count"]
		if count == 0 {
			return nil, fmt.Errorf("measure: the metric %s has counted nothing", name)
		}
		sample[part] = (after[name+"_sum"] - before[name+"_sum"]) / count
		sample[report.InNetwork] -= sample[part]
	}
	return sample, nil
}

// metricSums returns the metrics of the server, each summed over its labels.
func (s *subject) metricSums(ctx context.Context) (map[string]float64, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.Addr+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		return nil, err
	}
	page, err := io.ReadAll(r.Body)
	sums := map[string]float64{}
	for line := range strings.Lines(string(page)) {
		if words := strings.Fields(line); len(words) >= 2 {
			name, _, _ := strings.Cut(words[0], "{")
			value, _ := strconv.ParseFloat(words[len(words)-1], 64) // 0 in a comment
			sums[name] += value
		}
	}
	return sums, errors.Join(err, r.Body.Close())
}
