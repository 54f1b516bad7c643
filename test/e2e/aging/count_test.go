//go:build e2e

package aging

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/storage/objects/byurl"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/census"
	"github.com/cairn-kv/cairn/test/process"
)

// count takes the census. An error means that something has not responded.
func (s *site) count(ctx context.Context) (sample census.Sample, _ error) {
	keys, err := s.root.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return sample, err
	}
	sample.Keys = keys.Count
	for _, m := range s.members {
		err = errors.Join(err, countProcess(&sample, "member", m), s.countMember(ctx, &sample, m))
	}
	memory, memoryErr := s.standby.Memory()
	sample.Add("standby", census.Resident, memory.Anonymous)
	sample.Add("archive", census.StoreCalls, s.storeCalls.Load())
	return sample, errors.Join(err, memoryErr, countProcess(&sample, "standby", s.standby),
		countArchive(ctx, &sample))
}

func countArchive(ctx context.Context, sample *census.Sample) error {
	store, release, err := byurl.Open(archiveURL)
	if err != nil {
		return err
	}
	defer release()
	return sample.AddStore(ctx, "archive", store)
}

// countProcess counts what the system and the log tell about a process.
func countProcess(sample *census.Sample, role string, m *process.Member) error {
	descriptors, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", m.Pid()))
	if err != nil {
		return err
	}
	sample.Add(role, census.Descriptors, int64(len(descriptors)))
	log := m.Printed()
	warnings := strings.Count(log, `"level":"warn"`)
	sample.Add(role, census.Warnings, int64(warnings))
	sample.Add(role, census.LogLines, int64(strings.Count(log, "\n")-warnings))
	// The kernel counts the reads and writes of sockets here, too. Their rate is steady.
	io, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", m.Pid()))
	reads, readsErr := figure(string(io), "syscr:")
	writes, writesErr := figure(string(io), "syscw:")
	sample.Add(role, census.DiskCalls, reads+writes)
	return errors.Join(err, readsErr, writesErr, sample.AddDirectory(role, m.Dir, vfs.OS()))
}

// countMember counts what a member tells about itself.
func (s *site) countMember(ctx context.Context, sample *census.Sample, m *process.Member) error {
	metrics, err := s.request(ctx, m, http.MethodGet, "/metrics")
	if err != nil {
		return err
	}
	sample.AddMetrics("member", metrics)
	goroutines, goroutinesErr := figure(metrics, "go_goroutines")
	sample.Add("member", census.Goroutines, goroutines)

	// Only the second collection empties the pools.
	if _, err := s.request(ctx, m, http.MethodGet, "/debug/pprof/heap?gc=1"); err != nil {
		return err
	}
	profile, err := s.request(ctx, m, http.MethodGet, "/debug/pprof/heap?gc=1&debug=1")
	heap, heapErr := figure(profile, "# HeapAlloc =")
	sample.Add("member", census.Heap, heap)
	return errors.Join(err, goroutinesErr, heapErr)
}

// figure returns the number on the line that begins with a name.
func figure(text, name string) (int64, error) {
	found := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindStringSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("no line begins with %q", name)
	}
	value, err := strconv.ParseFloat(found[1], 64)
	return int64(value), err
}
