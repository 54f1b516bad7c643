package archive

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/storage/objects/objectstest"
	"github.com/cairn-kv/cairn/internal/wire"
)

// second is a time of a virtual test.
func second(n int) At { return At{Time: time.Date(2000, 1, 1, 0, 0, n, 0, time.UTC)} }

// twoBases has the revision n+2 and the log object n at the second n, up to 9. Its bases are from
// the seconds 0 and 5.
func twoBases(t *testing.T, keys Keys) *world {
	return virtual(t, func(_ *testing.T, w *world) {
		w.keep, w.Keys = 5*time.Second, keys
		w.leader().work(9)
	})
}

func TestEachStateCanBeRead(t *testing.T) {
	w := twoBases(t, Keys{})
	for n := range 10 {
		want := Moment{second(n).Time, uint64(n + 1), int64(n + 2), n + 1, false}
		late := At{Time: want.Time.Add(999 * time.Millisecond)}
		for _, at := range []At{second(n), late, {Revision: want.Revision}, {Entry: want.Index}} {
			require.Equal(t, want, w.mustRead(at).Moment(), at)
		}
	}
	for _, at := range []At{second(-1), second(200), {Revision: 1}, {Revision: 12}, {Entry: 11}} {
		require.Contains(t, w.refusal(at), "does not have "+at.String())
	}
	w.Only = "20000101T000001Z-1"
	require.Contains(t, w.refusal(At{}), "no archive at mem/"+w.Only)
}

func TestWritesHaveTimeRevisionAndUser(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		m := w.leader()
		for n := range 5000 {
			m.put(fmt.Sprint("many/", n))
		}
		m.work(1)
		m.commit(nil)
		m.command(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 7, TTL: 9})
		m.command(wire.KindPut, &pb.PutRequest{Key: []byte("leased"), Lease: 7})
		m.command(wire.KindDeleteRange,
			&pb.DeleteRangeRequest{Key: []byte("m"), RangeEnd: []byte("n")})
		m.command(wire.KindCompaction, &pb.CompactionRequest{Revision: 5005})
		pass(time.Second)
		m.command(wire.KindLeaseRevoke, &pb.LeaseRevokeRequest{ID: 7})
		pass(time.Second)
		var got []string
		r := w.mustRead(second(1))
		require.NoError(t, r.Advance(t.Context(), At{}, func(x Write) error {
			all := slices.Collect(x.Changes)
			got = append(got, fmt.Sprintf("%d %d %s %d %s %v", x.Time.Second(), x.Revision, x.User,
				len(all), all[0].KV.Key(), all[0].Deleted()))
			return nil
		}))
		require.Equal(t, []string{"2 5004 alice 1 leased false", "2 5005 alice 5000 many/0 true",
			"3 5006 alice 1 leased true"}, got)
		require.EqualValues(t, 5005, r.Machine().Compacted())
		w.requireState(m, r)
	})
}

func TestTheReplayUsesTheSettingsOfEachLeader(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		log := &raftLog{}
		for _, minTTL := range []int64{3, 8} {
			m := w.newMember(log, minTTL)
			m.put("k")
			m.start(true).work(1)
			m.command(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: minTTL, TTL: 1})
			m.Stop()
		}
		for _, id := range []int64{3, 8} {
			l, _ := w.mustRead(At{}).View().Leases.Get(id)
			require.Equal(t, id, l.TTL)
		}
	})
}

func (w *world) flip(name string) {
	data := bytes.Clone(w.store.Objects[name])
	data[len(data)-2] ^= 1
	w.store.Objects[name] = data
}

func (w *world) rewrite(n uint64, change func(*logObject)) {
	o, err := w.readLog(w.Context(), w.timelines()[0].Name, n)
	require.NoError(w, err)
	delete(w.store.Objects, logName(o.Timeline, n))
	change(o)
	require.NoError(w, w.createLog(w.Context(), o))
}

func TestABadLogObjectIsNamed(t *testing.T) {
	for _, keys := range []Keys{{}, keysOf(t, newKey(t))} {
		w := twoBases(t, keys)
		timeline, good := w.timelines()[0].Name, w.store.Objects
		name := logName(timeline, 3)
		change := func(f func(*logObject)) func() { return func() { w.rewrite(3, f) } }
		for want, spoil := range map[string]func(){
			`missing\nThe last good .*rev:4.* next one .*rev:7`: func() {
				delete(w.store.Objects, name)
			},
			"damaged":           func() { w.flip(name) },
			"damaged.*EOF|age":  func() { w.store.Objects[name] = good[name][:40] },
			"a copy of":         func() { w.store.Objects[name] = good[logName(timeline, 2)] },
			"does not continue": change(func(o *logObject) { o.First, o.entries = 5, nil }),
			"use a newer cairn": change(func(o *logObject) { o.Format++ }),
			"gives.*cairn v9":   change(func(o *logObject) { o.Moments[0].Revision++ }),
			"know.*cairn v9":    change(func(o *logObject) { *o.entries[0].Type = 9 }),
		} {
			w.store.Objects = maps.Clone(good)
			spoil()
			require.Regexp(t, "mem/"+name+": .*("+want+")", w.refusal(second(4)))
			require.EqualValues(t, 4, w.mustRead(At{Entry: 3}).Moment().Revision)
			require.EqualValues(t, 11, w.mustRead(At{}).Moment().Revision)
		}
		w.flip(logName(timeline, 9))
		require.Regexp(t, "000000009: .*damaged.*\n.*rev:10", w.refusal(At{}))
		require.EqualValues(t, 9, w.mustRead(At{Revision: 10}).Moment().Index)
	}
}

func TestVerify(t *testing.T) {
	w, dir := twoBases(t, Keys{}), t.TempDir()
	var spans []string
	verify := func() error {
		return w.Verify(t.Context(), w.timelines()[0], true, Options{Dir: dir}, func(s Span) {
			spans = append(spans, fmt.Sprint(s.From.Revision, s.To.Revision, s.Compared))
		})
	}
	require.NoError(t, verify())
	require.Equal(t, []string{"2 7 true", "7 11 false"}, spans)
	w.rewrite(2, func(o *logObject) {
		o.entries[0].Data = bytes.Replace(o.entries[0].Data, []byte("key"), []byte("kex"), 1)
	})
	require.ErrorContains(t, verify(), "has other keys than the replay")
	part := partName(w.timelines()[0].Bases[1].Name, 0)
	w.flip(part)
	require.ErrorContains(t, verify(), part+": the object is damaged")
	require.EqualValues(t, 11, w.mustRead(At{}).Moment().Revision, "from the base before")
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}

func TestKeys(t *testing.T) {
	old, next := newKey(t), newKey(t)
	w := twoBases(t, keysOf(t, old))
	for name, data := range w.store.Objects {
		require.True(t, name == "probe" || bytes.HasPrefix(data, []byte(ageMagic)), name)
	}
	w.Keys = keysOf(t, next+old)
	w.rewrite(9, func(*logObject) {})
	require.EqualValues(t, 11, w.mustRead(At{}).Moment().Revision)
	for _, one := range []string{old, next} {
		w.Keys = keysOf(t, one)
		require.Contains(t, w.refusal(At{}), "no key in "+w.Keys.file)
	}
	w.Keys = Keys{}
	require.Contains(t, w.refusal(At{}), "is encrypted")
	w = twoBases(t, Keys{})
	w.Keys = keysOf(t, old)
	require.Contains(t, w.refusal(At{}), "is not encrypted")
	_, err := ReadKeys("keys.go")
	require.ErrorContains(t, err, "line 1 of keys.go is neither a key")
}

func TestABaseOfSeveralParts(t *testing.T) {
	w, b, want := newWorld(t), &Base{Name: "base"}, make([]byte, partBytes+1000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want)
	require.NoError(t, w.uploadParts(t.Context(), b, func(w io.Writer) error {
		_, err := w.Write(want)
		return err
	}))
	require.Len(t, b.Parts, 2)
	file, sum := filepath.Join(t.TempDir(), "base"), sha256.Sum256(want)
	require.NoError(t, w.download(t.Context(), b, file, func(string, int64, int64) {}))
	got, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, bytes.Equal(append(want, sum[:]...), got))
}

func TestObjectsAreFetchedInParallel(t *testing.T) {
	virtual(t, func(t *testing.T, w *world) {
		const objects, latency = perFolder + 100, 30 * time.Millisecond
		m := w.leader()
		m.work(objects)
		m.Stop()
		w.store.SetFault(objectstest.Delay(latency))
		began := time.Now()
		w.requireState(m, w.mustRead(At{}))
		require.Less(t, time.Since(began), (objects/aheadObjects+12)*latency)
	})
}
