package files

import (
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// The rollback of a package starts an etcd on the directory. It must not serve, and cairn goes on.
func TestEtcdDoesNotStartOnTheDataOfCairn(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := testtime.Context(t)
	for _, history := range [][]process.Program{{cairnProgram}, {etcdProgram, cairnProgram}} {
		dir := t.TempDir()
		for _, p := range history {
			s, c := start(t, p, dir)
			_, err := pb.NewKVClient(c).Put(ctx, &pb.PutRequest{Key: []byte("k")})
			must(err)
			must(s.Kill())
		}
		etcd, err := process.New(etcdProgram, dir)
		must(err)
		err = etcd.Start(ctx)
		must(etcd.Kill())
		if err == nil || !strings.Contains(etcd.LogTail(), "member/snap") {
			t.Fatalf("etcd has not refused the directory (%v): %s", err, etcd.LogTail())
		}
		_, c := start(t, cairnProgram, dir)
		got, err := pb.NewKVClient(c).Range(ctx, &pb.RangeRequest{Key: []byte("k")})
		must(err)
		if len(got.Kvs) != 1 || got.Kvs[0].Version != int64(len(history)) {
			t.Fatalf("after %d puts: %v", len(history), got)
		}
	}
}
