package v3api

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// fragmentLimit is the largest allowed response, if its watcher accepts fragments.
const fragmentLimit = 1_572_864 + 512<<10

func watchOf(t *testing.T, s *side, q *pb.WatchCreateRequest) pb.Watch_WatchClient {
	t.Helper()
	ctx := testtime.Context(t)
	w, err := pb.NewWatchClient(s.conn).Watch(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Send(
		&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: q}}); err != nil {
		t.Fatal(err)
	}
	if r, err := w.Recv(); err != nil || !r.Created || r.Canceled {
		t.Fatal(r, err)
	}
	return w
}

// TestFragmentsOfThePast: the server chooses how many old events one response has. But no response
// may be too large, and a response that ends within a revision must say so.
func TestFragmentsOfThePast(t *testing.T) {
	for _, p := range both() {
		s := start(t, p)
		kv := pb.NewKVClient(s.conn)
		for i := range 9 {
			q := &pb.TxnRequest{}
			for j := range 3 {
				q.Success = append(q.Success,
					&pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{
						Key: fmt.Appendf(nil, "k%d", j), Value: bytes.Repeat([]byte{'x'},
							40_000*(i+1))}}})
			}
			if _, err := kv.Txn(t.Context(), q); err != nil {
				t.Fatal(err)
			}
		}
		w := watchOf(t, s, &pb.WatchCreateRequest{Key: []byte("k"), RangeEnd: []byte("l"),
			StartRevision: 2, Fragment: true})
		for events := 0; events < 27; {
			r, err := w.Recv()
			if err != nil {
				t.Fatalf("%s after %d events: %v", p.Kind, events, err)
			}
			// etcd does not divide events that are ready before it has confirmed the watch.
			if n := proto.Size(r); n > fragmentLimit && p.Kind == process.Cairn {
				t.Errorf("%s: an answer of %d bytes", p.Kind, n)
			}
			for _, e := range r.Events {
				if want := int64(2 + events/3); e.Kv.ModRevision != want ||
					string(e.Kv.Key) != fmt.Sprintf("k%d", events%3) {
					t.Fatalf("%s: event %d is %s@%d", p.Kind, events, e.Kv.Key, e.Kv.ModRevision)
				}
				events++
			}
			if events%3 != 0 && !r.Fragment {
				t.Errorf("%s: a revision was cut after %d events", p.Kind, events)
			}
		}
	}
}

// TestFragmentsOfOneRevision: both servers divide one large revision at the same events.
func TestFragmentsOfOneRevision(t *testing.T) {
	var got [2][]int
	for i, p := range both() {
		s := start(t, p)
		kv := pb.NewKVClient(s.conn)
		const keys = 11
		for k := range keys {
			if _, err := kv.Put(t.Context(), &pb.PutRequest{Key: fmt.Appendf(nil, "k%02d", k),
				Value: bytes.Repeat([]byte{'x'}, 100_000*(k+1))}); err != nil {
				t.Fatal(err)
			}
		}
		q := &pb.WatchCreateRequest{Key: []byte("k"), RangeEnd: []byte("l"), PrevKv: true,
			Fragment: true}
		w := watchOf(t, s, q)
		q.Fragment = false
		whole := watchOf(t, s, q)
		if _, err := kv.DeleteRange(t.Context(), &pb.DeleteRangeRequest{Key: []byte("k"),
			RangeEnd: []byte("l")}); err != nil {
			t.Fatal(err)
		}
		for events := 0; events < keys; {
			r, err := w.Recv()
			if err != nil {
				t.Fatalf("%s after %v: %v", p.Kind, got[i], err)
			}
			events += len(r.Events)
			got[i] = append(got[i], len(r.Events))
			if r.Fragment != (events < keys) {
				t.Errorf("%s: fragment is %v after %d events of %d", p.Kind, r.Fragment, events, keys)
			}
		}
		if r, err := whole.Recv(); err != nil || len(r.Events) != keys || r.Fragment {
			t.Errorf("%s: without fragments: %d events, fragment %v, %v", p.Kind, len(r.GetEvents()), r.GetFragment(), err)
		}
	}
	if !slices.Equal(got[0], got[1]) {
		t.Errorf("events per fragment: etcd %v, cairn %v", got[0], got[1])
	}
}

// TestProgressNotify: an idle watcher that has requested it regularly gets progress notifications
// with the present revision.
func TestProgressNotify(t *testing.T) {
	for _, p := range both() {
		s := start(t, p, "--watch-progress-notify-interval", "300ms")
		w := watchOf(t, s, &pb.WatchCreateRequest{Key: []byte("quiet")})
		if err := w.Send(
			&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
				CreateRequest: &pb.WatchCreateRequest{
					Key: []byte("told"), ProgressNotify: true}}}); err != nil {
			t.Fatal(err)
		}
		if r, err := w.Recv(); err != nil || !r.Created {
			t.Fatal(r, err)
		}
		if _, err := pb.NewKVClient(s.conn).Put(t.Context(),
			&pb.PutRequest{Key: []byte("other")}); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			r, err := w.Recv()
			if err != nil {
				t.Fatalf("%s: %v", p.Kind, err)
			}
			if r.WatchId != 1 || len(r.Events) != 0 || r.Header.GetRevision() != 2 {
				t.Errorf("%s: %s", p.Kind, text(r))
			}
		}
	}
}
