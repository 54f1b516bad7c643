package files

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/compat/process"
)

// cairn runs the binary and returns what it prints on stdout.
func cairn(t *testing.T, args ...string) string {
	t.Helper()
	var out, problem bytes.Buffer
	cmd := exec.CommandContext(t.Context(), cairnProgram.Path, args...)
	cmd.Stdout, cmd.Stderr = &out, &problem
	if err := cmd.Run(); err != nil {
		t.Fatalf("cairn %q: %v\n%s", args, err, problem.Bytes())
	}
	return out.String()
}

// etcds are the versions whose snapshots cairn restores. 3.7 is the one that this module requires.
var etcds = []string{"3.4", "3.5", "3.6", "3.7"}

func etcdOf(t *testing.T, version string) process.Program {
	t.Helper()
	var p process.Program
	var err error
	switch version {
	case "3.4":
		p, _, err = process.V2Etcd()
	case "3.7":
		p = etcdProgram
	default:
		process.NeedMatrix(t)
		p, err = process.BuildEtcd(version)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestCairnGoesOnFromAnEtcd: a cairn restored from a snapshot of an etcd, or from its bare
// database, has all keys with their revisions and history, all leases, users and roles.
func TestCairnGoesOnFromAnEtcd(t *testing.T) {
	for _, version := range etcds {
		t.Run(version, func(t *testing.T) {
			s, etcd := start(t, etcdOf(t, version), t.TempDir())
			began := time.Now()
			fill(t, etcd)
			ctl(t, s, "user", "add", "ann:secret")
			ctl(t, s, "role", "add", "reader")
			ctl(t, s, "role", "grant-permission", "reader", "read", "key/", "--prefix")
			ctl(t, s, "user", "grant-role", "ann", "reader")
			file := filepath.Join(t.TempDir(), "backup.db")
			ctl(t, s, "snapshot", "save", file)
			dir := t.TempDir()
			cairn(t, "utl", "snapshot", "restore", file, "--data-dir", filepath.Join(dir, "data"),
				"--initial-cluster", "default="+peer, "--initial-advertise-peer-urls", peer)
			server, restored := start(t, cairnProgram, dir)
			ctl(t, s, "check", "--against", server.Addr)
			compareKeys(t, restored, etcd)
			compareLeases(t, restored, etcd, began)
			// both go on from the same revision
			for _, c := range []*grpc.ClientConn{restored, etcd} {
				if _, err := pb.NewKVClient(c).Put(t.Context(),
					&pb.PutRequest{Key: []byte("key/000"), Value: []byte("after")}); err != nil {
					t.Fatal(err)
				}
			}
			compareKeys(t, restored, etcd)
			compareMembers(t, restored, etcd)

			if err := s.Stop(); err != nil {
				t.Fatal(err)
			}
			bare := filepath.Join(s.DataDir(), "member", "snap", "db")
			again := filepath.Join(t.TempDir(), "data")
			if out := cairn(t, "restore", bare, "--skip-hash-check", "--data-dir",
				again); !strings.HasPrefix(out, "Restored ") {
				t.Error(out)
			}
			if out := cairn(t, "verify", "--data-dir", again); !strings.HasSuffix(out, "sound\n") {
				t.Error(out)
			}
		})
	}
}

func compareMembers(t *testing.T, cairn, etcd *grpc.ClientConn) {
	t.Helper()
	var got [2]*pb.MemberListResponse
	for i, c := range []*grpc.ClientConn{cairn, etcd} {
		r, err := pb.NewClusterClient(c).MemberList(t.Context(), &pb.MemberListRequest{})
		if err != nil {
			t.Fatal(err)
		}
		r.Header = &pb.ResponseHeader{ClusterId: r.Header.ClusterId}
		got[i] = r
	}
	if !proto.Equal(got[0], got[1]) { // the IDs are made of the same URLs and the same token
		t.Errorf("members\ncairn: %v\netcd:  %v", got[0], got[1])
	}
}

// TestToolsSayTheSame compares output and exit codes of cairn's etcdutl and etcd's.
func TestToolsSayTheSame(t *testing.T) {
	tool, err := process.Tool("etcdutl")
	if err != nil {
		t.Fatal(err)
	}
	compare := func(files [2]string, args ...string) {
		t.Helper()
		var out [2]string
		var code [2]int
		for i, program := range []string{cairnProgram.Path, tool} {
			args := append(slices.Clone(args), files[i])
			if i == 0 {
				args = append([]string{"utl"}, args...)
			}
			out[i], code[i] = output(t, program, args...)
		}
		if out[0] != process.WithCairnsVersion(out[1]) || code[0] != code[1] {
			t.Errorf("%q\ncairn: %d %s\netcd:  %d %s", args, code[0], out[0], code[1], out[1])
		}
	}
	none := filepath.Join(t.TempDir(), "none")
	for _, args := range []string{
		"version", "hashkv", "hashkv a", "snapshot status", "snapshot status a", "snapshot restore",
		"snapshot restore a",
		"snapshot restore --bump-revision 3", "snapshot restore --mark-compacted", "snapshot restore --name x",
		"snapshot restore --initial-advertise-peer-urls x", "snapshot restore --initial-cluster x", "defrag", "defrag --data-dir",
		"migrate", "migrate --target-version 3.6 --data-dir", "migrate --target-version 3 --data-dir", "migrate --target-version 3.4 --data-dir",
		"migrate --target-version a.b --data-dir", "nonsense",
	} {
		compare([2]string{none, none}, strings.Fields(args)...)
	}
	for _, p := range []process.Program{etcdProgram, cairnProgram} {
		s, c := start(t, p, t.TempDir())
		fill(t, c)
		file := filepath.Join(t.TempDir(), "backup.db")
		ctl(t, s, "snapshot", "save", file)
		for _, command := range []string{"snapshot status", "hashkv", "hashkv --rev 450",
			"hashkv --rev 3", "hashkv --rev 100000"} {
			for _, format := range []string{"simple", "fields", "json", "table", "protobuf",
				"none"} {
				copied := filepath.Join(t.TempDir(), "copy.db") // etcd's hashkv writes to the file
				b, err := os.ReadFile(file)
				if err == nil {
					err = os.WriteFile(copied, b, 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
				compare([2]string{file, copied}, append(strings.Fields(command), "-w", format)...)
			}
		}
	}
}

// output runs a program and returns its output and its exit code.
func output(t *testing.T, program string, args ...string) (string, int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	out, err := cmd.Output()
	if _, ended := err.(*exec.ExitError); err != nil && !ended {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// TestMixedRestore: one member of a new cluster is restored by etcd's tool and is an etcd, another
// one by cairn's. They have the same IDs and the same data.
func TestMixedRestore(t *testing.T) {
	s, c := start(t, etcdProgram, t.TempDir())
	fill(t, c)
	file := filepath.Join(t.TempDir(), "backup.db")
	ctl(t, s, "snapshot", "save", file)
	members, err := process.NewCluster(cairnProgram, t.TempDir(), 3)
	if err != nil {
		t.Fatal(err)
	}
	members[0].Program = etcdProgram
	for i, m := range members {
		if i > 0 {
			cairn(t, "utl", "snapshot", "restore", file, "--data-dir", m.DataDir(), "--name",
				m.Name(),
				"--initial-cluster", m.Initial(), "--initial-advertise-peer-urls", m.PeerURL())
			continue
		}
		if err := snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{
			SnapshotPath: file, Name: m.Name(), OutputDataDir: m.DataDir(),
			PeerURLs:       []string{m.PeerURL()},
			InitialCluster: m.Initial(), InitialClusterToken: "etcd-cluster",
		}); err != nil {
			t.Fatal(err)
		}
	}
	var conns []*grpc.ClientConn
	for _, m := range members {
		if err := m.Spawn(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Kill() })
	}
	for _, m := range members {
		if err := m.WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		c, err := m.Dial()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		conns = append(conns, c)
	}
	for _, c := range conns[1:] {
		compareKeys(t, c, conns[0])
		compareMembers(t, c, conns[0])
	}
}
