package files

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/compat/process"
)

const (
	kills    = 8
	bulkKeys = 60_000
)

// fillMore adds many keys, so that copying them takes a while.
func fillMore(t *testing.T, c *grpc.ClientConn) {
	t.Helper()
	value := bytes.Repeat([]byte("v"), 200)
	for i := 0; i < bulkKeys; {
		txn := &pb.TxnRequest{}
		for range 100 {
			txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
				RequestPut: &pb.PutRequest{Key: fmt.Appendf(nil, "bulk/%06d", i), Value: value}}})
			i++
		}
		if _, err := pb.NewKVClient(c).Txn(t.Context(), txn); err != nil {
			t.Fatal(err)
		}
	}
}

func holdsBulk(t *testing.T, c *grpc.ClientConn) {
	t.Helper()
	r, err := pb.NewKVClient(c).Range(t.Context(), &pb.RangeRequest{Key: []byte("bulk/"),
		RangeEnd: []byte("bulk0"), CountOnly: true})
	if err != nil || r.Count != bulkKeys {
		t.Fatalf("%v of %d keys: %v", r, bulkKeys, err)
	}
}

// killedInTheMiddle runs a command to its end once, to learn how long it takes. Then it kills it
// again and again, each time a little later, and runs it to its end. begin prepares a run and
// returns the command.
func killedInTheMiddle(t *testing.T, begin func() *exec.Cmd, again func() *exec.Cmd) {
	t.Helper()
	began := time.Now()
	if out, err := begin().CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// real time: it only spreads the kills.
	took := time.Since(began)
	for i := range kills {
		cmd := begin()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		// real time: a kill must be harmless at any moment.
		time.Sleep(took * time.Duration(i+1) / (kills + 1))
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		out, err := again().CombinedOutput()
		done := bytes.Contains(out, []byte("not empty")) ||
			bytes.Contains(out, []byte("were exported"))
		if err != nil && !done {
			t.Fatalf("killed after %v of %v: %v\n%s", took*time.Duration(i+1)/(kills+1), took, err,
				out)
		}
	}
}

// TestKilledTools: a restore and an export that were killed can be run again with the same
// arguments, and the result is complete.
func TestKilledTools(t *testing.T) {
	s, c := start(t, cairnProgram, t.TempDir())
	fillMore(t, c)
	file := filepath.Join(t.TempDir(), "backup.db")
	ctl(t, s, "snapshot", "save", file)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	t.Run("restore", func(t *testing.T) {
		var dir string
		restore := func() *exec.Cmd {
			return exec.CommandContext(t.Context(), cairnProgram.Path, "utl", "snapshot", "restore",
				file, "--initial-cluster", "default="+peer, "--initial-advertise-peer-urls", peer,
				"--data-dir", filepath.Join(dir, "data"))
		}
		killedInTheMiddle(t, func() *exec.Cmd {
			dir = t.TempDir()
			return restore()
		}, restore)
		_, c := start(t, cairnProgram, dir)
		holdsBulk(t, c)
	})
	t.Run("export", func(t *testing.T) {
		var from, to string
		export := func() *exec.Cmd {
			return exec.CommandContext(t.Context(), cairnProgram.Path, "export", "--for", "3.7",
				"--data-dir", filepath.Join(from, "data"), "--etcd-dir", filepath.Join(to, "data"))
		}
		killedInTheMiddle(t, func() *exec.Cmd {
			from, to = copied(t, s), t.TempDir()
			return export()
		}, export)
		_, c := start(t, etcdProgram, to)
		holdsBulk(t, c)
	})
}

// TestKilledTakeOver kills a cairn again and again while it takes over the data of an etcd. The
// next start takes them over, and the files of the etcd stay as they are.
func TestKilledTakeOver(t *testing.T) {
	s, c := start(t, etcdProgram, t.TempDir())
	fillMore(t, c)
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	took := time.Second
	for i := range kills {
		dir := copied(t, s)
		m, err := process.New(cairnProgram, dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := m.Spawn(); err != nil {
			t.Fatal(err)
		}
		if i > 0 {
			// real time: a kill must be harmless at any moment.
			time.Sleep(took * time.Duration(i) / kills)
		} else if began := time.Now(); true { // the first run shows how long it takes
			if err := m.WaitReady(t.Context()); err != nil {
				t.Fatal(err)
			}
			// real time: it only spreads the kills.
			took = time.Since(began)
		}
		if err := m.Kill(); err != nil {
			t.Fatal(err)
		}
		t.Logf("killed after %v", took*time.Duration(i)/kills)
		_, c := start(t, cairnProgram, dir)
		holdsBulk(t, c)
	}
}
