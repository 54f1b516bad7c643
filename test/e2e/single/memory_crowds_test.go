//go:build e2e && linux

package single

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

const (
	crowdValues    = 150
	crowdValueSize = 1_000_000
	crowdCallers   = 140
)

// crowd is a load in which each caller reads other values from the disk. The callers share no block
// of the database, so the memory follows the number of reads that run at once.
type crowd struct {
	load
	requestOf func(caller int) proto.Message
	belowMiB  int // bounds the peak
}

func crowdKey(i int) []byte { return fmt.Appendf(nil, "crowd/%03d", i) }

func crowds() []crowd {
	all := prefixRange("crowd", 0)
	of := func(method, name string, read int) load {
		return load{endpoint: method, name: name, outcome: outcome{anonymous: true, read: read}}
	}
	return []crowd{
		{of(pb.Watch_Watch_FullMethodName, "resumes", 5*crowdValueSize), func(i int) proto.Message {
			q := &pb.WatchCreateRequest{Key: all.Key, RangeEnd: all.RangeEnd,
				StartRevision: int64(2 + i)}
			return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: q}}
		}, limitMiB},
		// These streams come close to the limit with any cores, so they get the bound of all loads.
		{of(pb.KV_RangeStream_FullMethodName, "values", 0), func(i int) proto.Message {
			return &pb.RangeRequest{Key: crowdKey(i), RangeEnd: all.RangeEnd, Limit: 5}
		}, limitMiB * 3 / 2},
		{of(pb.KV_Txn_FullMethodName, "compares values", 0), func(i int) proto.Message {
			return &pb.TxnRequest{Compare: []*pb.Compare{{Key: crowdKey(i),
				RangeEnd: crowdKey(i + 5), Target: pb.Compare_VALUE, Result: pb.Compare_NOT_EQUAL,
				TargetUnion: &pb.Compare_Value{}}}}
		}, limitMiB},
	}
}

// Each crowd meets a member that has just started, with each count of cores.
func runCrowds(t *testing.T) {
	m := process.StartSingle(t, "--memory-limit", fmt.Sprint(limitMiB, "MiB"))
	k := m.Connect()
	for i := range crowdValues {
		_, err := k.Put(t.Context(), string(crowdKey(i)), strings.Repeat("a", crowdValueSize))
		require.NoError(t, err)
	}
	m.Stop()
	for _, c := range crowds() {
		var bodies [][]byte
		for i := range crowdCallers {
			bodies = append(bodies, encodeWith(proto.Marshal, c.requestOf(i))())
		}
		for _, cores := range coreCounts {
			t.Run(fmt.Sprint(c.title(), " on ", cores), func(t *testing.T) {
				m.T = t
				defer m.Kill()
				startOnCores(m, cores)
				_, page, err := m.Page("/metrics", testtime.Patience)
				require.NoError(t, err)
				assert.Contains(t, page, fmt.Sprintln("go_sched_gomaxprocs_threads", min(cores, 8)))
				assert.Less(t, c.run(t, m, bodies), c.belowMiB, "MiB")
			})
		}
	}
}
