package files

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/compat/process"
)

const peer = process.Advertised

// restored returns a folder with the data directory that etcd's tool makes from a snapshot.
func restored(t *testing.T, file string) (dir string) {
	t.Helper()
	t.Setenv("ETCD_VERIFY", "all") // makes the tool check its result
	dir = t.TempDir()
	err := snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{
		SnapshotPath: file, Name: "default", OutputDataDir: filepath.Join(dir, "data"),
		PeerURLs:       []string{peer},
		InitialCluster: "default=" + peer, InitialClusterToken: "etcd-cluster",
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestEtcdGoesOnFromASnapshot: etcd's tool restores a snapshot from `snapshot save`. An etcd with
// this data has all keys with their revisions and history, and all leases. It ignores limits, which
// it does not know.
func TestEtcdGoesOnFromASnapshot(t *testing.T) {
	s, cairn := start(t, cairnProgram, t.TempDir())
	began := time.Now()
	fill(t, cairn)
	ctl(t, s, "limit", "set", "--prefix", "key/", "--max-keys", "1000000")
	file := filepath.Join(t.TempDir(), "backup.db")
	ctl(t, s, "snapshot", "save", file)
	dir := restored(t, file)
	_, etcd := start(t, etcdProgram, dir)
	compareKeys(t, cairn, etcd)
	compareLeases(t, cairn, etcd, began)
	// Both servers continue from the same revision.
	for _, c := range []*grpc.ClientConn{cairn, etcd} {
		if _, err := pb.NewKVClient(c).Put(t.Context(), &pb.PutRequest{Key: []byte("key/000"),
			Value: []byte("after")}); err != nil {
			t.Fatal(err)
		}
	}
	compareKeys(t, cairn, etcd)
}

func compareKeys(t *testing.T, cairn, etcd *grpc.ClientConn) {
	t.Helper()
	now, err := pb.NewKVClient(cairn).Range(t.Context(), &pb.RangeRequest{Key: []byte("none")})
	if err != nil {
		t.Fatal(err)
	}
	for _, rev := range []int64{0, 1, 299, 300, 301, 350, 450, 600, now.Header.Revision,
		now.Header.Revision + 1} {
		var got [2]string
		for i, c := range []*grpc.ClientConn{cairn, etcd} {
			r, err := pb.NewKVClient(c).Range(t.Context(), &pb.RangeRequest{Key: []byte{0},
				RangeEnd: []byte{0}, Revision: rev})
			if err == nil {
				if rev == 0 && r.Header.Revision != now.Header.Revision || r.Count == 0 {
					t.Errorf("%d keys at revision %d", r.Count, r.Header.Revision)
				}
				r.Header = nil
			}
			got[i] = fmt.Sprint(r, err)
		}
		if got[0] != got[1] {
			t.Errorf("revision %d\ncairn: %.2000s\netcd:  %.2000s", rev, got[0], got[1])
		}
	}
	var hashes [2]*pb.HashKVResponse
	for i, c := range []*grpc.ClientConn{cairn, etcd} {
		if hashes[i], err = pb.NewMaintenanceClient(c).HashKV(t.Context(),
			&pb.HashKVRequest{Revision: now.Header.Revision}); err != nil {
			t.Fatal(err)
		}
		hashes[i].Header = nil
	}
	if hashes[1].HashRevision == 0 {
		hashes[0].HashRevision = 0 // an etcd before 3.6 does not say it
	}
	if !proto.Equal(hashes[0], hashes[1]) {
		t.Errorf("hashes\ncairn: %v\netcd:  %v", hashes[0], hashes[1])
	}
}

// compareLeases compares the leases that fill has granted after the time began.
func compareLeases(t *testing.T, cairn, etcd *grpc.ClientConn, began time.Time) {
	t.Helper()
	for id := int64(1); id <= 5; id++ {
		var got [2]*pb.LeaseTimeToLiveResponse
		for i, c := range []*grpc.ClientConn{cairn, etcd} {
			r, err := pb.NewLeaseClient(c).LeaseTimeToLive(t.Context(),
				&pb.LeaseTimeToLiveRequest{ID: id, Keys: true})
			if err != nil {
				t.Fatal(err)
			}
			slices.SortFunc(r.Keys, bytes.Compare) // neither server promises an order
			r.Header = nil
			got[i] = r
		}
		// The TTL starts again after a restore. A new leader of etcd adds a second, and both round.
		// real time: the bound follows the time that the machine has taken.
		age := int64(time.Since(began).Seconds()) + 2
		if d := got[0].TTL - got[1].TTL; -age <= d && d <= age {
			got[0].TTL = got[1].TTL
		}
		if !proto.Equal(got[0], got[1]) {
			t.Errorf("lease %d\ncairn: %v\netcd:  %v", id, got[0], got[1])
		}
	}
}

// mayDiffer lists keys of the database that may differ between two members with the same history,
// with the reasons.
var mayDiffer = map[string]string{
	"meta/consistent_index": "the log of each has entries of its own, such as those of its start",
	"cluster/cairnSource":   "a backup of cairn names its history",
	"meta/term":             "each had its elections",
	"meta/confState":        "etcd writes it from time to time",
}

// TestSnapshotIsLikeEtcds: after the same requests, both databases have the same content, and
// etcd's tool reports the same for them. Its hash includes everything, so it is the same only if
// there is no difference.
func TestSnapshotIsLikeEtcds(t *testing.T) {
	var content [2]map[string]string
	var state [2]snapshot.Status
	for i, p := range []process.Program{etcdProgram, cairnProgram} {
		s, c := start(t, p, t.TempDir())
		fill(t, c)
		if err := s.WaitStorageVersion(t.Context()); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "backup.db")
		ctl(t, s, "snapshot", "save", file)
		var err error
		if state[i], err = snapshot.NewV3(zap.NewNop()).Status(file); err != nil {
			t.Fatalf("%s: %v", p.Kind, err)
		}
		content[i] = dump(t, file)
	}
	etcd, cairn := content[0], content[1]
	same := true
	for k := range maps.Keys(merged(etcd, cairn)) {
		a, inEtcd := etcd[k]
		b, inCairn := cairn[k]
		if a == b && inEtcd == inCairn {
			continue
		}
		same = false
		if reason, ok := mayDiffer[k]; ok {
			t.Logf("%s: %q in etcd's, %q in cairn's: %s", k, a, b, reason)
			continue
		}
		t.Errorf("%q\netcd:  %q (%v)\ncairn: %q (%v)", k, a, inEtcd, b, inCairn)
	}
	t.Logf("etcd: %+v, cairn: %+v", state[0], state[1])
	a, b := state[0], state[1]
	if a.Revision != b.Revision || a.TotalKey != b.TotalKey || a.Version != b.Version {
		t.Errorf("status\netcd:  %+v\ncairn: %+v", a, b)
	}
	if same && a.Hash != b.Hash {
		t.Errorf("hash: etcd %d, cairn %d, with the same content", a.Hash, b.Hash)
	}
}

func merged(ms ...map[string]string) map[string]string {
	all := map[string]string{}
	for _, m := range ms {
		maps.Copy(all, m)
	}
	return all
}

// dump returns every bucket and key of a database.
func dump(t *testing.T, file string) map[string]string {
	t.Helper()
	db, err := bolt.Open(file, 0o400, &bolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	all := map[string]string{}
	err = db.View(func(tx *bolt.Tx) error {
		return tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			all[string(name)] = "a bucket"
			return b.ForEach(func(k, v []byte) error {
				all[string(name)+"/"+string(k)] = string(v)
				return nil
			})
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestEtcdGoesOnWithUsers: a restored snapshot also has the users and roles, and authentication is
// on.
func TestEtcdGoesOnWithUsers(t *testing.T) {
	s, cairn := start(t, cairnProgram, t.TempDir())
	ctx := t.Context()
	auth := pb.NewAuthClient(cairn)
	_, err := auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root", Password: "secret",
		Options: &authpb.UserAddOptions{}})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range []func() error{
		func() error {
			_, err := auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: "root"})
			return err
		},
		func() error {
			_, err := auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: "root",
				Role: "root"})
			return err
		},
		func() error { _, err := auth.AuthEnable(ctx, &pb.AuthEnableRequest{}); return err },
	} {
		if err := f(); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(t.TempDir(), "backup.db")
	ctl(t, s, "--user", "root:secret", "--dial-timeout", "45s", "snapshot", "save", file)
	_, etcd := start(t, etcdProgram, restored(t, file))
	get := &pb.RangeRequest{Key: []byte("k")}
	if _, err := pb.NewKVClient(etcd).Range(ctx, get); err == nil {
		t.Error("etcd answers without authentication")
	}
	r, err := pb.NewAuthClient(etcd).Authenticate(ctx, &pb.AuthenticateRequest{Name: "root",
		Password: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := pb.NewKVClient(etcd).Range(metadata.AppendToOutgoingContext(ctx, "token", r.Token),
		get); err != nil {
		t.Error(err)
	}
}

// etcd's tool leaves the voters of the old cluster in the database, and an etcd does not correct
// them. The log has the right ones.
func TestTakeOverOfARestoredEtcd(t *testing.T) {
	s, old := start(t, etcdProgram, t.TempDir())
	fill(t, old)
	if err := s.WaitStorageVersion(t.Context()); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "backup.db")
	ctl(t, s, "snapshot", "save", file)
	if err := snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{
		SnapshotPath: file, Name: "default", OutputDataDir: filepath.Join(dir, "data"),
		PeerURLs: []string{peer}, InitialCluster: "default=" + peer,
		InitialClusterToken: "gives other IDs",
	}); err != nil {
		t.Fatal(err)
	}
	etcd, _ := start(t, etcdProgram, dir)
	if err := etcd.Stop(); err != nil {
		t.Fatal(err)
	}
	_, cairn := start(t, cairnProgram, dir)
	compareKeys(t, cairn, old)
}
