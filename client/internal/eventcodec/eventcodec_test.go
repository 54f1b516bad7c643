package eventcodec

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// manyEvents returns a response with all kinds of events.
func manyEvents(n int) *pb.WatchResponse {
	r := &pb.WatchResponse{Header: &pb.ResponseHeader{ClusterId: 1 << 63, Revision: 9}, WatchId: 3}
	for i := range n {
		e := &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: fmt.Appendf(nil, "key%d", i), ModRevision: 7}}
		switch i % 4 {
		case 0:
			e.Kv.Value, e.Kv.CreateRevision, e.Kv.Version = make([]byte, i*50), 1<<40, 2
		case 1:
			e.Type = mvccpb.Event_DELETE
		case 2:
			e.PrevKv = &mvccpb.KeyValue{Key: e.Kv.Key, Value: []byte("old"), Lease: 1 << 62}
		}
		r.Events = append(r.Events, e)
	}
	return r
}

func TestDecodeEvents(t *testing.T) {
	for _, n := range []int{1, 3, eventBlock, eventBlock + 1, 1000} {
		want := manyEvents(n)
		b, err := proto.Marshal(want)
		require.NoError(t, err)
		for _, size := range []int{7 * n, 16 << 10, len(b)} {
			got, buffer := &pb.WatchResponse{}, bytes.Clone(b)
			require.False(t, decodeEvents(got, frames(b[:len(b)-1], size)))
			require.True(t, decodeEvents(got, frames(buffer, size)))
			clear(buffer)                  // gRPC uses it again
			for _, e := range got.Events { // keys do not share space
				_ = append(e.Kv.Key, "more than the numbers behind it"...)
			}
			require.True(t, proto.Equal(want, got))
		}
	}
}

// Everything else is left to protobuf's decoder.
func TestCodec(t *testing.T) {
	with := func(change func(r *pb.WatchResponse)) *pb.WatchResponse {
		r := manyEvents(2)
		change(r)
		return r
	}
	unknown := protowire.AppendVarint(protowire.AppendTag(nil, 100, protowire.VarintType), 5)
	for _, want := range []*pb.WatchResponse{
		{},
		{Created: true, WatchId: 1},
		with(func(r *pb.WatchResponse) { r.Fragment = true }),
		with(func(r *pb.WatchResponse) { r.Events[1].Kv.Lease = -1 }),
		with(func(r *pb.WatchResponse) { r.Canceled, r.CancelReason = true, "why" }),
		with(func(r *pb.WatchResponse) { r.ProtoReflect().SetUnknown(unknown) }),
		with(func(r *pb.WatchResponse) { r.Events[1].ProtoReflect().SetUnknown(unknown) }),
		with(func(r *pb.WatchResponse) { r.Events[1].Kv.ProtoReflect().SetUnknown(unknown) }),
	} {
		data, err := Codec{}.Marshal(want)
		require.NoError(t, err)
		got := &pb.WatchResponse{}
		require.NoError(t, Codec{}.Unmarshal(data, got))
		require.True(t, proto.Equal(want, got), "%v, not %v", got, want)
	}
}

// FuzzDecodeEvents compares the decoder with that of protobuf.
func FuzzDecodeEvents(f *testing.F) {
	for _, n := range []int{0, 1, 5} {
		b, err := proto.Marshal(manyEvents(n))
		require.NoError(f, err)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		before := bytes.Clone(b)
		got, want := &pb.WatchResponse{}, &pb.WatchResponse{}
		if !decodeEvents(got, frames(b, 3)) {
			require.True(t, proto.Equal(got, want), "a failed attempt leaves nothing")
			return
		}
		require.NoError(t, proto.Unmarshal(b, want))
		require.True(t, proto.Equal(want, got), "%v, not %v", got, want)
		require.Equal(t, before, b)
	})
}

// frames cuts a message into parts of one size, as HTTP/2 does.
func frames(b []byte, size int) (s mem.BufferSlice) {
	for part := range slices.Chunk(b, size) {
		s = append(s, mem.SliceBuffer(part))
	}
	return s
}

// BenchmarkDecodeEvents decodes the events of bench/client. To include the garbage collector, run
// it with a fixed count (-benchtime 1000x), and take the CPU time of the process.
func BenchmarkDecodeEvents(b *testing.B) {
	for _, n := range []int{1, 1000, 10000} {
		r := manyEvents(0)
		for i := range n {
			r.Events = append(r.Events, &mvccpb.Event{Kv: &mvccpb.KeyValue{
				Key: fmt.Appendf(nil, "event/%07d", i), Value: make([]byte, 100),
				CreateRevision: 5000, ModRevision: 5000, Version: 1}})
		}
		whole, err := proto.Marshal(r)
		require.NoError(b, err)
		data := frames(whole, 16<<10)
		for name, decode := range map[string]func() error{
			"own":      func() error { return Codec{}.Unmarshal(data, &pb.WatchResponse{}) },
			"protobuf": func() error { return proto.Unmarshal(whole, &pb.WatchResponse{}) },
		} {
			b.Run(fmt.Sprint(name, "/", n), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if err := decode(); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
