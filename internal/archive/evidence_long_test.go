//go:build long

package archive

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// failEachCall runs an operation without a fault, and then with each fault at each of its calls.
// Each run has the same objects and the same time, and must give an error or the same result.
func failEachCall(t *testing.T, from *world, operation func(*world) (any, error)) {
	run := func(failing storeCall, fault error) (s *callRecorder, result any, err error) {
		virtual(t, func(_ *testing.T, w *world) {
			pass(10 * time.Second)
			w.store.Objects, w.ids = maps.Clone(from.store.Objects), from.ids
			s = &callRecorder{failing: failing, err: fault, calls: map[storeCall]bool{}}
			w.Store = objectstest.Wrap(w.store, s.fault)
			result, err = operation(w)
		})
		return s, result, err
	}
	sound, want, err := run(storeCall{}, nil)
	require.NoError(t, err)
	require.NotEmpty(t, sound.calls)
	for call := range sound.calls {
		for _, fault := range []error{errDown, objects.ErrNotFound, objects.ErrRefused} {
			if _, got, err := run(call, fault); err == nil {
				require.Equal(t, want, got, "%v: %v", call, fault)
			}
		}
	}
}

func TestEachCallToTheStoreFailsInTurn(t *testing.T) {
	var log *raftLog
	stored := virtual(t, func(_ *testing.T, w *world) {
		w.keep = 3 * time.Second
		m := w.leader()
		m.work(6)
		m.command(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 1, TTL: 9})
		log = m.log
	})
	for _, at := range []At{{}, {Revision: 8}, {Entry: 6}, second(5)} {
		t.Run(fmt.Sprint("restore ", at), func(t *testing.T) {
			failEachCall(t, stored, func(w *world) (any, error) {
				r, err := w.read(at)
				if err != nil {
					return nil, err
				}
				state, err := r.fingerprint()
				return []any{state, r.timeline.NewRevision}, err
			})
		})
	}
	t.Run("promote", func(t *testing.T) {
		failEachCall(t, stored, func(w *world) (any, error) {
			ended, err := w.Promote(w.Context(), true)
			if err != nil {
				return nil, err
			}
			s := &Shipper{Config: Config{Archive: w.Archive, Member: w.newMember(log, 2)}}
			s.sighting.Store(new(sighting))
			_, err = s.lookForPromotion(w.Context())
			return []any{ended.End, ended.LastEntry(), s.Promotion()}, err
		})
	})
	t.Run("standby", func(t *testing.T) {
		failEachCall(t, stored, func(w *world) (any, error) {
			s := &Standby{Archive: w.Archive, Options: Options{Engine: mem.New()},
				File: w.TempDir() + "/position", BaseFile: w.TempDir() + "/base"}
			timeline, err := w.Find(w.Context(), At{})
			if err == nil {
				err = s.Begin(w.Context(), timeline)
			}
			if err == nil {
				_, err = s.Finish(w.Context())
			}
			if err != nil {
				return nil, err
			}
			return s.fingerprint()
		})
	})
	t.Run("lead", func(t *testing.T) {
		failEachCall(t, stored, func(w *world) (any, error) {
			w.keep = 5 * time.Second
			m := w.newMember(log.clone(), 2).start(true)
			m.work(4)
			m.Stop()
			w.Store = w.store
			w.requireState(m, w.mustRead(At{}))
			return []any{len(w.timelines()), w.mustRead(At{Revision: 8}).Moment().Index}, nil
		})
	})
	t.Run("prune", func(t *testing.T) {
		failEachCall(t, stored, func(w *world) (any, error) {
			flaky := w.Store
			w.Store = w.store
			m := w.newMember(log.clone(), 2).start(true)
			pass(time.Second)
			m.Stop()
			m.Archive.Store = flaky
			k := &keeper{Shipper: m.Shipper, timeline: m.timeline()}
			var left []int
			for _, pause := range []time.Duration{3 * day, 5 * day} {
				pass(pause)
				_ = k.survey(w.Context()) // also a survey that fails must delete nothing
				left = append(left, len(w.store.Objects))
			}
			return left, nil
		})
	})
}
