package workload

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// store is a Client that has its own keys. It loses each seventh response. Its calls take no time.
type store struct {
	defect string

	mu     sync.Mutex
	calls  int
	kvs    map[string]*mvccpb.KeyValue
	events []*mvccpb.Event // the index is the revision
}

func (s *store) Do(_ context.Context, o *Op) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.kvs[o.Key]
	o.Swapped = o.Kind == Swap && o.Expect == string(old.GetValue())
	var found []*mvccpb.KeyValue
	if old != nil && o.Kind != Put && !o.Swapped {
		found = append(found, old)
	}
	e := &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(o.Key), ModRevision: int64(len(s.events))}}
	switch {
	case o.Kind == Put || o.Swapped:
		e.Kv.Value, e.Kv.Version = []byte(o.Value), old.GetVersion()+1
		s.kvs[o.Key], s.events = e.Kv, append(s.events, e)
	case o.Kind == Delete && old != nil:
		delete(s.kvs, o.Key)
		e.Type, s.events = mvccpb.DELETE, append(s.events, e)
	}
	o.answer(&pb.ResponseHeader{Revision: int64(len(s.events) - 1)}, found)
	if s.calls++; s.calls%7 == 0 {
		return errors.New("lost")
	}
	return nil
}

func (s *store) List(context.Context, string) ([]*mvccpb.KeyValue, int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.defect {
	case "loses keys":
		clear(s.kvs)
	case "writes twice":
		for key, kv := range s.kvs {
			s.kvs[key] = &mvccpb.KeyValue{Key: kv.Key, Value: kv.Value, Version: 2 * kv.Version}
		}
	}
	return slices.Collect(maps.Values(s.kvs)), int64(len(s.events) - 1), nil
}

func (s *store) Watch(ctx context.Context, _ string, next int64, got func(*mvccpb.Event)) error {
	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		s.mu.Lock()
		for ; next < int64(len(s.events)) && (s.defect != "watch hangs" || next < 50); next++ {
			got(s.events[next])
		}
		s.mu.Unlock()
	}
	return nil
}

func TestLoadFindsDefects(t *testing.T) {
	for defect, want := range map[string]string{"none": "", "loses keys": "not linearizable",
		"writes twice": "has version", "watch hangs": "gets no more events"} {
		synctest.Test(t, func(t *testing.T) {
			s := &store{defect: defect, kvs: map[string]*mvccpb.KeyValue{},
				events: make([]*mvccpb.Event, 2)}
			l := Start(t, Config{})
			w := l.AddWatcher(s)
			for _, via := range []string{"a", "a", "b", "c"} {
				l.Add(via, s)
			}
			l.GoesOn(500, "a", "b")
			require.NoError(t, l.Check(), "while the workers run")
			require.Less(t, l.Gap(0), time.Second)
			l.Stop()
			requireVerdict(t, defect, want,
				errors.Join(w.Check(l.patient()), l.Verify(t.Context(), s, "")))
			require.NotEmpty(t, l.Failed())
			t.Cleanup(func() { <-w.ended })
		})
	}
}

// Virtual time does not pass between these calls, but their order counts.
func TestCallsAtOneMomentHaveAnOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, s := NewHistory(), &store{kvs: map[string]*mvccpb.KeyValue{}}
		h.Do(t.Context(), s, Op{Kind: Put, Key: "k", Value: "a"})
		clear(s.kvs)
		h.Do(t.Context(), s, Op{Kind: Get, Key: "k"})
		require.ErrorContains(t, h.Check(), "not linearizable")
	})
}
