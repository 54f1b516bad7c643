package files

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/compat/process"
)

// quotaMember is a server that a test starts with a quota.
type quotaMember struct {
	*process.Server
	kv pb.KVClient
}

func startWithQuota(t *testing.T, p process.Program, dir, quota string) quotaMember {
	s, err := process.New(p, dir, "--quota-backend-bytes", quota)
	require.NoError(t, err)
	require.NoError(t, s.Start(t.Context()))
	c, err := s.Dial()
	require.NoError(t, err)
	t.Cleanup(func() {
		_ = c.Close()
		require.NoError(t, s.Kill())
	})
	return quotaMember{s, pb.NewKVClient(c)}
}

// write puts 100 values of 2500 bytes n times. They compress to a fifth, and each of them takes a
// whole page in etcd's file.
func (m quotaMember) write(t *testing.T, n int) error {
	for range n {
		var txn pb.TxnRequest
		for i := range 100 {
			put := &pb.PutRequest{Key: fmt.Append(nil, "key/", i), Value: make([]byte, 2500)}
			_, _ = rand.Read(put.Value[:400])
			txn.Success = append(txn.Success,
				&pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		}
		_, err := m.kv.Txn(t.Context(), &txn)
		if err != nil {
			return err
		}
	}
	return nil
}

func advisedQuota(t *testing.T, args ...string) string {
	out, err := exec.CommandContext(t.Context(), cairnProgram.Path, args...).CombinedOutput()
	// On a busy machine, the doctor is right to fail for the disk. Nothing else may be severe.
	severe := regexp.MustCompile(`(?m)^SEVERE .*`).FindAllString(string(out), -1)
	for _, finding := range severe {
		require.Contains(t, finding, "its disk is slow")
	}
	if len(severe) == 0 {
		require.NoError(t, err, "%s", out)
	}
	t.Logf("%s", out)
	found := regexp.MustCompile(`--quota-backend-bytes (\d+)`).FindSubmatch(out)
	require.NotNil(t, found, "%s", out)
	return string(found[1])
}

func TestEtcdWritesWithTheAdvisedQuota(t *testing.T) {
	own := strconv.Itoa(32 << 20)
	member := startWithQuota(t, cairnProgram, t.TempDir(), own)
	require.NoError(t, member.write(t, 190))
	ctl(t, member.Server, "defrag") // the member measures its size then
	ofDoctor := advisedQuota(t, "doctor", "--endpoints", member.Addr)
	require.NoError(t, member.Stop())
	exported := filepath.Join(t.TempDir(), "data")
	ofExport := advisedQuota(t, "export", "--data-dir", member.DataDir(), "--etcd-dir", exported,
		"--for", "3.7")

	for quota, want := range map[string]error{own: rpctypes.ErrGRPCNoSpace, ofDoctor: nil,
		ofExport: nil} {
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(filepath.Join(dir, "data"), os.DirFS(exported)))
		err := startWithQuota(t, etcdProgram, dir, quota).write(t, 20)
		require.ErrorIs(t, err, want, "quota %s", quota)
	}
}
