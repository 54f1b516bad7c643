package measure

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/test/testtime"
)

// operation is large work for a server. It may add figures to into.
type operation func(ctx context.Context, s *subject, c *grpc.ClientConn, into report.Sample) error

// disturbed measures the time of a large operation, and how long other requests take in the
// meantime.
func disturbed(work operation) measurement {
	return func(ctx context.Context, s *subject) (sample report.Sample, err error) {
		time.Sleep(s.plan.Settle - s.plan.Warm) // the warm-up is the rest of the pause
		cs, err := s.dial(ctx, 1)
		if err != nil {
			return nil, err
		}
		defer cs.close()
		p, err := s.probe(ctx)
		if err != nil {
			return nil, err
		}
		time.Sleep(s.plan.Warm)
		into := report.Sample{}
		p.begin()
		sample, err = s.timed(func() error { return work(ctx, s, cs[0], into) })
		delete(sample, report.Growth)
		for m, v := range into {
			sample[m] = v
		}
		if err != nil {
			return nil, errors.Join(err, p.end(report.Sample{}))
		}
		// the server may work on after the response, which also delays other requests
		s.settle()
		return sample, p.end(sample)
	}
}

// compaction removes the old revision of each key. The response to a physical compaction comes when
// they are deleted.
func compaction(ctx context.Context, s *subject, c *grpc.ClientConn, _ report.Sample) error {
	return compactAll(ctx, c, true)
}

// compactAll compacts up to the newest revision. With wait, it returns when the records are gone.
func compactAll(ctx context.Context, c *grpc.ClientConn, wait bool) error {
	kv := pb.NewKVClient(c)
	r, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("none")})
	if err != nil {
		return err
	}
	_, err = kv.Compact(ctx, &pb.CompactionRequest{Revision: r.Header.Revision, Physical: wait})
	return err
}

func defragment(ctx context.Context, _ *subject, c *grpc.ClientConn, _ report.Sample) error {
	_, err := pb.NewMaintenanceClient(c).Defragment(ctx, &pb.DefragmentRequest{})
	return err
}

// snapshot receives the whole file. It hashes the file, as a client that saves it does, but does
// not write it, because the disk is the server's.
func snapshot(ctx context.Context, _ *subject, c *grpc.ClientConn, into report.Sample) error {
	st, err := pb.NewMaintenanceClient(c).Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return err
	}
	h, tail, size := sha256.New(), []byte(nil), 0
	for {
		r, err := st.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		size += len(r.Blob)
		tail = append(tail, r.Blob...)
		n := max(0, len(tail)-sha256.Size) // the last bytes may be the checksum
		h.Write(tail[:n])
		tail = append(tail[:0], tail[n:]...)
	}
	into[report.Size] = float64(size)
	if !bytes.Equal(h.Sum(nil), tail) {
		return fmt.Errorf("measure: the snapshot of %d bytes does not match its checksum", size)
	}
	return nil
}

func deleteAll(ctx context.Context, s *subject, c *grpc.ClientConn, _ report.Sample) error {
	from, to := under(loadPrefix)
	r, err := pb.NewKVClient(c).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: from, RangeEnd: to})
	if status.Code(err) == codes.Unavailable {
		return goneAfter(ctx, c, from, to, err) // it timed out, but the delete continues
	}
	if err == nil && r.Deleted != int64(s.plan.Keys) {
		err = fmt.Errorf("%d of %d keys deleted", r.Deleted, s.plan.Keys)
	}
	return err
}

// cleanUp deletes all keys while four clients watch them, and compacts at once. It ends when the
// watchers have their events and the old records are removed.
func cleanUp(ctx context.Context, s *subject, c *grpc.ClientConn, into report.Sample) error {
	ctx, cancel := context.WithTimeout(ctx, 2*watchLimit)
	defer cancel() // ends the streams
	cs, err := s.dial(ctx, 4)
	if err != nil {
		return err
	}
	defer cs.close()
	from, to := under(loadPrefix)
	ls, err := listen(ctx, cs, slices.Repeat([][][]byte{{from}}, len(cs)), to, s.plan.Keys)
	if err != nil {
		return err
	}
	// A compaction beyond the deletion would end the watchers.
	kv := pb.NewKVClient(c)
	last, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("none")})
	if err != nil {
		return err
	}
	all, err := s.timed(func() error {
		if err := deleteAll(ctx, s, c, into); err != nil {
			return err
		}
		heard := make(chan error, 1)
		go func() { heard <- each(len(ls), func(i int) error { return ls[i].run() }) }()
		_, err := kv.Compact(ctx,
			&pb.CompactionRequest{Revision: last.Header.Revision, Physical: true})
		return errors.Join(err, <-heard)
	})
	into[report.Growth] = all[report.Growth]
	return err
}

// goneAfter waits until a range is empty. It returns cause if that takes too long.
func goneAfter(ctx context.Context, c *grpc.ClientConn, from, to []byte, cause error) error {
	return awaitCount(ctx, c, from, to, 0, cause)
}

// awaitCount is goneAfter for a range in which n keys stay.
func awaitCount(
	ctx context.Context, c *grpc.ClientConn, from, to []byte, n int, cause error,
) error {
	ctx, cancel := context.WithTimeout(ctx, testtime.Patience)
	defer cancel()
	for {
		r, err := pb.NewKVClient(c).Range(ctx, &pb.RangeRequest{Key: from, RangeEnd: to,
			CountOnly: true})
		if err == nil && r.Count == int64(n) {
			return nil
		}
		if ctx.Err() != nil {
			return errors.Join(cause, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// nothing only sleeps, about as long as a compaction takes. Its row shows the usual waits.
func nothing(_ context.Context, s *subject, _ *grpc.ClientConn, _ report.Sample) error {
	time.Sleep(3 * s.plan.Settle)
	return nil
}
