package mixed

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/testtime"
)

var etcdProgram, oldEtcdProgram, cairnProgram process.Program

var seed = flag.Uint64("seed", 1, "the seed of the random requests")

func TestMain(m *testing.M) {
	var err error
	etcdProgram, cairnProgram, err = process.Build()
	if err == nil && process.Matrix() {
		oldEtcdProgram, err = process.BuildEtcd("3.6")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}

// mix is a cluster of members of both kinds.
type mix struct {
	t       *testing.T
	members []*process.Server
	conns   []*grpc.ClientConn
	ids     []uint64
}

// start starts one member for each program. The members keep only few entries, so that a member
// that lags gets a snapshot.
func start(t *testing.T, programs ...process.Program) *mix {
	t.Helper()
	return begin(t, nil, fewEntries, programs...)
}

// fewEntries returns the flags with which a server keeps few entries.
func fewEntries(p process.Program) []string {
	args := []string{"--snapshot-count", "100"}
	switch filepath.Base(p.Path) {
	case "etcd34": // it always keeps 5000 entries
		return args
	case "etcd35", "etcd3537":
		return append(args, "--experimental-snapshot-catchup-entries", "50", "--enable-v2")
	}
	return append(args, "--snapshot-catchup-entries", "50")
}

// allEntries returns no flags, so that a server keeps thousands of entries.
func allEntries(process.Program) []string { return nil }

// begin is like start. secure has the flags for TLS between members, or is nil, and flags returns
// the other flags of a program.
func begin(t *testing.T, secure []string, flags func(process.Program) []string,
	programs ...process.Program) *mix {
	t.Helper()
	if slices.Contains(programs, oldEtcdProgram) {
		process.NeedMatrix(t)
	}
	members, err := process.NewCluster(etcdProgram, t.TempDir(), len(programs))
	check(t, err)
	if secure != nil {
		process.Secure(members, secure...)
	}
	x := &mix{t: t, members: members}
	for i, m := range members {
		m.Program = programs[i]
		m.Args = append(slices.Clone(m.Args), flags(m.Program)...)
		if programs[i].Kind == process.Cairn {
			m.Args = append(slices.Clone(m.Args), "--enable-v2")
		}
		check(t, m.Spawn())
		t.Cleanup(func() {
			_ = m.Kill()
			if t.Failed() {
				t.Logf("member %d:\n%s", i, m.LogTail())
			}
		})
	}
	for _, m := range members {
		x.connect(m)
	}
	return x
}

// connect waits until a member serves, and adds it to the mix.
func (x *mix) connect(m *process.Server) {
	x.t.Helper()
	ctx := x.ctx()
	check(x.t, m.WaitReady(ctx))
	c, err := m.Dial()
	check(x.t, err)
	x.t.Cleanup(func() { _ = c.Close() })
	x.conns = append(x.conns, c)
	s, err := pb.NewMaintenanceClient(c).Status(ctx, &pb.StatusRequest{})
	check(x.t, err)
	x.ids = append(x.ids, s.Header.MemberId)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (x *mix) ctx() context.Context { return testtime.Context(x.t) }

// lead moves leadership to a member.
func (x *mix) lead(to int) {
	x.t.Helper()
	testtime.UntilNoError(x.t, fmt.Sprintf("member %d as the leader", to), func() error {
		s, err := pb.NewMaintenanceClient(x.conns[to]).Status(x.ctx(), &pb.StatusRequest{})
		check(x.t, err)
		if s.Leader == x.ids[to] {
			return nil
		}
		if i := slices.Index(x.ids, s.Leader); i >= 0 {
			_, err = pb.NewMaintenanceClient(x.conns[i]).MoveLeader(x.ctx(),
				&pb.MoveLeaderRequest{TargetID: x.ids[to]})
		}
		return errors.Join(fmt.Errorf("%x leads", s.Leader), err)
	})
}

// write sends random changes to random members. up lists the running ones.
func (x *mix) write(r *rand.Rand, n int, up ...int) {
	x.t.Helper()
	for i := range n {
		kv := pb.NewKVClient(x.conns[up[r.IntN(len(up))]])
		key := func() []byte { return fmt.Appendf(nil, "k%03d", r.IntN(300)) }
		put := func() *pb.RequestOp {
			return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{
				RequestPut: &pb.PutRequest{Key: key(), Value: fmt.Appendf(nil, "%d", i)}}}
		}
		var err error
		switch r.IntN(10) {
		case 0:
			k := key()
			_, err = kv.DeleteRange(x.ctx(), &pb.DeleteRangeRequest{Key: k,
				RangeEnd: append(k[:len(k)-1:len(k)-1], k[len(k)-1]+2)})
		case 1, 2:
			k := key()
			_, err = kv.Txn(x.ctx(), &pb.TxnRequest{
				Compare: []*pb.Compare{{Key: k, Target: pb.Compare_VERSION,
					Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_Version{Version: 1}}},
				Success: []*pb.RequestOp{put(),
					{Request: &pb.RequestOp_RequestDeleteRange{
						RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte("x")}}}},
				Failure: []*pb.RequestOp{put()}})
		case 3:
			if r.IntN(20) == 0 {
				var resp *pb.PutResponse
				if resp, err = kv.Put(x.ctx(), &pb.PutRequest{Key: key()}); err == nil {
					_, err = kv.Compact(x.ctx(),
						&pb.CompactionRequest{Revision: resp.Header.Revision - int64(r.IntN(50))})
				}
				if status.Code(err) == codes.OutOfRange {
					err = nil // the revision was already compacted
				}
				break
			}
			fallthrough
		default:
			_, err = kv.Put(x.ctx(), &pb.PutRequest{Key: key(), Value: fmt.Appendf(nil, "v%d", i)})
		}
		check(x.t, err)
	}
}

// agree waits until all members have applied the same entries. Then it compares their data at each
// of the last revisions that are not compacted.
func (x *mix) agree() {
	x.t.Helper()
	var first *pb.StatusResponse
	testtime.Until(x.t, "the same index on all members", func() bool {
		for i, c := range x.conns {
			s, err := pb.NewMaintenanceClient(c).Status(x.ctx(), &pb.StatusRequest{})
			check(x.t, err)
			if i == 0 {
				first = s
			}
			if s.RaftAppliedIndex != first.RaftAppliedIndex ||
				s.Header.Revision != first.Header.Revision {
				return false
			}
		}
		return true
	})
	for rev := max(1, first.Header.Revision-40); rev <= first.Header.Revision; rev += 10 {
		x.compare(rev)
	}
}

func (x *mix) compare(rev int64) {
	x.t.Helper()
	var hash *pb.HashKVResponse
	for i, c := range x.conns {
		h, err := pb.NewMaintenanceClient(c).HashKV(x.ctx(), &pb.HashKVRequest{Revision: rev})
		if err != nil {
			return // compacted
		}
		if hash == nil {
			hash = h
		} else if h.CompactRevision == hash.CompactRevision && h.Hash != hash.Hash {
			x.t.Fatalf("at revision %d member %d (%s) has hash %d, member 0 %d", rev, i, x.members[i].Program.Kind, h.Hash, hash.Hash)
		}
	}
}

// fallBehind stops a member until it needs a snapshot, and starts it again.
func (x *mix) fallBehind(r *rand.Rand, who int) {
	x.t.Helper()
	check(x.t, x.members[who].Kill())
	var up []int
	for i := range x.members {
		if i != who {
			up = append(up, i)
		}
	}
	x.write(r, 1500, up...)
	check(x.t, x.members[who].Start(x.ctx()))
	x.agree()
}

func TestMixedClusters(t *testing.T) {
	for name, programs := range map[string][]process.Program{
		"one cairn among etcds": {cairnProgram, etcdProgram, etcdProgram},
		"one etcd among cairns": {etcdProgram, cairnProgram, cairnProgram},
		"three programs":        {cairnProgram, oldEtcdProgram, etcdProgram},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Logf("seed %d", *seed)
			r := rand.New(rand.NewPCG(*seed, 0))
			// If there are two etcds, the members use TLS, with allowed names and address checks.
			var secure []string
			if name != "one etcd among cairns" {
				ca := certs.NewCA(t, "members")
				p := ca.Issue(t, "member", []string{"127.0.0.1"})
				crl := filepath.Join(t.TempDir(), "crl.der")
				ca.Revoke(t, crl)
				secure = []string{"--peer-cert-file", p.Cert, "--peer-key-file", p.Key,
					"--peer-trusted-ca-file", ca.File, "--peer-client-cert-auth",
					"--peer-crl-file", crl, "--peer-cert-allowed-cn", "member"}
			}
			x := begin(t, secure, fewEntries, programs...)
			for lead := range x.members {
				x.lead(lead)
				x.write(r, 300, 0, 1, 2)
				x.agree()
				x.leases(lead)
			}
			// The member of the other kind sends a snapshot, and gets one.
			x.lead(0)
			x.fallBehind(r, 1)
			x.lead(1)
			x.fallBehind(r, 0)
			x.write(r, 300, 0, 1, 2)
			x.agree()
		})
	}
}

// leases: each member grants a lease, and the others renew and read it.
func (x *mix) leases(lead int) {
	x.t.Helper()
	for i, c := range x.conns {
		g, err := pb.NewLeaseClient(c).LeaseGrant(x.ctx(), &pb.LeaseGrantRequest{TTL: 100})
		check(x.t, err)
		_, err = pb.NewKVClient(c).Put(x.ctx(), &pb.PutRequest{Key: []byte("leased"), Lease: g.ID})
		check(x.t, err)
		for j, other := range x.conns {
			ka, err := pb.NewLeaseClient(other).LeaseKeepAlive(x.ctx())
			check(x.t, err)
			asked := time.Now()
			check(x.t, ka.Send(&pb.LeaseKeepAliveRequest{ID: g.ID}))
			k, err := ka.Recv()
			check(x.t, err)
			ttl, err := pb.NewLeaseClient(other).LeaseTimeToLive(x.ctx(),
				&pb.LeaseTimeToLiveRequest{ID: g.ID, Keys: true})
			check(x.t, err)
			// real time: a slow machine lowers the bound by the time that it has taken.
			least := 99 - int64(time.Since(asked)/time.Second)
			if k.TTL != 100 || ttl.TTL < least || len(ttl.Keys) != 1 {
				x.t.Fatalf("leader %d: lease of member %d on member %d: renewed to %d, %v", lead, i, j, k.TTL, ttl)
			}
		}
		_, err = pb.NewLeaseClient(x.conns[(i+1)%len(x.conns)]).LeaseRevoke(x.ctx(),
			&pb.LeaseRevokeRequest{ID: g.ID})
		check(x.t, err)
	}
}

// TestV2WritesSpareEtcd: an etcd does not store v2 writes from a cairn. So a cairn rejects such
// writes while there is an etcd in the cluster.
func TestV2WritesSpareEtcd(t *testing.T) {
	x := start(t, cairnProgram, etcdProgram, cairnProgram)
	put := func(to int) (status int, body string) {
		q, err := http.NewRequestWithContext(x.ctx(), http.MethodPut, "http://"+x.members[to].Addr+
			"/v2/keys/k?value=v", nil)
		check(t, err)
		resp, err := http.DefaultClient.Do(q)
		check(t, err)
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		check(t, err)
		return resp.StatusCode, string(b)
	}
	for _, i := range []int{0, 2} {
		code, body := put(i)
		if code != http.StatusInternalServerError || !strings.Contains(body, "is an etcd") {
			t.Fatalf("member %d answers a v2 write with %d %s", i, code, body)
		}
	}
	x.write(rand.New(rand.NewPCG(1, 1)), 50, 0, 1, 2)
	x.agree()
	// Members have to be connected for a while first.
	testtime.UntilNoError(t, "the removal of the etcd", func() error {
		_, err := pb.NewClusterClient(x.conns[0]).MemberRemove(x.ctx(),
			&pb.MemberRemoveRequest{ID: x.ids[1]})
		return err
	})
	testtime.UntilNoError(t, "a v2 write without the etcd", func() error {
		code, body := put(2)
		if code != http.StatusCreated {
			return fmt.Errorf("%d %s", code, body)
		}
		return nil
	})
}

// TestQuotasSpareEtcd: an etcd would execute a put that a quota rejects. So a cairn sets no quota
// while there is an etcd in the cluster, and the etcd continues.
func TestQuotasSpareEtcd(t *testing.T) {
	for name, program := range map[string]process.Program{"old": oldEtcdProgram,
		"new": etcdProgram} {
		t.Run(name, func(t *testing.T) {
			x := start(t, cairnProgram, program, cairnProgram)
			set := func(to int) error {
				rule, err := structpb.NewStruct(map[string]any{"kind": "prefix", "name": "",
					"maxKeys": 1})
				check(t, err)
				return x.conns[to].Invoke(x.ctx(), "/cairn.Limits/Set", rule, new(emptypb.Empty))
			}
			for _, i := range []int{0, 2} {
				// Until the etcd has connected, its version is unknown.
				var err error
				testtime.Until(t, "the connection of the etcd", func() bool {
					err = set(i)
					return err == nil || !strings.Contains(err.Error(), "has not connected yet")
				})
				if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(),
					"is an etcd, which does not know limits") {
					t.Fatalf("member %d sets a quota beside an etcd: %v", i, err)
				}
			}
			x.write(rand.New(rand.NewPCG(1, 1)), 50, 0, 1, 2)
			x.agree()
		})
	}
}
