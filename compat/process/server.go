package process

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Server is one server on the loopback address. Only one goroutine at a time may use it.
type Server struct {
	Program Program
	Dir     string   // folder of this server: it has data and log.txt
	Args    []string // flags after those that Start sets
	Addr    string   // host:port for clients
	process.Server

	name       string
	peer       string // the address for other members
	peerScheme string // http:// or https://
	advertised string // advertised peer URL
	initial    string // --initial-cluster
}

// Advertised is the peer URL that both servers advertise, whatever ports they use. Their member and
// cluster IDs are hashes of it, so they are the same.
const Advertised = "http://127.0.0.1:2380"

// New prepares a server with its data under dir.
func New(p Program, dir string, args ...string) (*Server, error) {
	client, err := ports.Addr()
	if err != nil {
		return nil, err
	}
	peer, err := ports.Addr()
	if err != nil {
		return nil, err
	}
	return &Server{Program: p, Dir: dir, Args: args, Addr: client, peer: peer,
		peerScheme: "http://", name: "default", advertised: Advertised,
		initial: "default=" + Advertised}, os.MkdirAll(dir, 0o700)
}

// NewCluster prepares the members of a cluster, each with its data in a folder of its own under
// dir.
func NewCluster(p Program, dir string, n int, args ...string) ([]*Server, error) {
	var out []*Server
	var initial []string
	for i := range n {
		s, err := New(p, filepath.Join(dir, fmt.Sprint(i)), args...)
		if err != nil {
			return nil, err
		}
		s.name, s.advertised = fmt.Sprintf("m%d", i), "http://"+s.peer
		initial = append(initial, s.name+"="+s.advertised)
		out = append(out, s)
	}
	for _, s := range out {
		s.initial = strings.Join(initial, ",")
	}
	return out, nil
}

// Joining prepares a member that joins the cluster of the others. The cluster must already have its
// peer URL: see PeerURL.
func Joining(p Program, dir, name string, others []*Server, args ...string) (*Server, error) {
	s, err := New(p, dir, args...)
	if err != nil {
		return nil, err
	}
	s.name, s.advertised = name, "http://"+s.peer
	s.Args = append(slices.Clone(s.Args), "--initial-cluster-state", "existing")
	s.Joins(others)
	return s, nil
}

// Joins tells a member that has not started yet which other members there are.
func (s *Server) Joins(others []*Server) {
	initial := []string{s.name + "=" + s.advertised}
	for _, o := range others {
		initial = append(initial, o.name+"="+o.advertised)
	}
	s.initial = strings.Join(initial, ",")
}

// Name returns the member's name.
func (s *Server) Name() string { return s.name }

// Initial returns the --initial-cluster of the member's cluster.
func (s *Server) Initial() string { return s.initial }

// PeerURL returns the URL that the server advertises to other members.
func (s *Server) PeerURL() string { return s.advertised }

// Advertise replaces Advertised by the URL at which the server listens, so that other members can
// reach it. If the server has already started, the caller must pass the result to MemberUpdate.
func (s *Server) Advertise() string {
	s.advertised = s.peerScheme + s.peer
	s.initial = s.name + "=" + s.advertised
	return s.advertised
}

// HidePeerPort makes a member that has not started listen for peers at another address. The caller
// must forward connections from the public address to the hidden one.
func (s *Server) HidePeerPort() (public, hidden string, err error) {
	public = s.peer
	s.peer, err = ports.Addr()
	return public, s.peer, err
}

// Secure sets flags for TLS between the members of a cluster that has not started yet.
func Secure(members []*Server, flags ...string) {
	for _, s := range members {
		s.peerScheme = "https://"
		s.advertised = strings.Replace(s.advertised, "http://", s.peerScheme, 1)
		s.initial = strings.ReplaceAll(s.initial, "http://", s.peerScheme)
		s.Args = append(slices.Clone(s.Args), flags...)
	}
}

// DataDir returns the server's data directory.
func (s *Server) DataDir() string { return filepath.Join(s.Dir, "data") }

// LogFile returns the file with the server's output.
func (s *Server) LogFile() string { return filepath.Join(s.Dir, "log.txt") }

// Spawn starts the process, and does not wait until it serves.
func (s *Server) Spawn() error {
	s.Log = s.LogFile()
	member := process.Member{
		Name:    s.name,
		Program: s.Program.Path,
		Dir:     s.DataDir(),
		Client:  s.Addr,
		Peer:    s.peer,
		PeerTLS: s.peerScheme == "https://",
		Server:  s.Server,
		Flags: []string{"--advertise-client-urls", "http://127.0.0.1:2379",
			"--initial-advertise-peer-urls", s.advertised, "--initial-cluster", s.initial,
			"--log-level", "warn"},
	}
	err := member.Spawn(s.Args...)
	s.Server = member.Server
	return err
}

// Start starts the process, and waits until it answers a linearizable read. If it does not, the
// error has the reason.
func (s *Server) Start(ctx context.Context) error {
	if err := s.Spawn(); err != nil {
		return err
	}
	if err := s.WaitReady(ctx); err != nil {
		return errors.Join(err, s.Kill())
	}
	return nil
}

// WaitReady waits until the server answers a linearizable read. Benchmarks measure a start with it,
// so it asks more often than testtime.Poll, and has no limit of its own.
func (s *Server) WaitReady(ctx context.Context) error {
	for {
		if err := s.probe(ctx); err == nil {
			return nil
		}
		select {
		case <-s.Ended:
			return fmt.Errorf("process: %s ended before it served:\n%s", s.Program.Kind, s.LogTail())
		case <-ctx.Done():
			return fmt.Errorf("process: %s does not serve: %w\n%s", s.Program.Kind, ctx.Err(), s.LogTail())
		case <-time.After(2 * time.Millisecond):
		}
	}
}

// WaitStorageVersion waits until a new server has written its storage version. etcd does that up to
// 4 s after it begins to serve. Until then, its status and its backups lack this version.
func (s *Server) WaitStorageVersion(ctx context.Context) error {
	conn, err := s.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, testtime.Patience)
	defer cancel()
	return s.Poll(ctx, func() error {
		r, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
		if err != nil {
			return err
		}
		minor := strings.TrimSuffix(r.Version, filepath.Ext(r.Version))
		if r.StorageVersion == minor+".0" || minor == "3.4" || minor == "3.5" { // these have none
			return nil
		}
		return fmt.Errorf("process: %s has no storage version", s.Program.Kind)
	})
}

// probe sends one read on a new connection. An existing connection would wait for gRPC's reconnect
// backoff.
func (s *Server) probe(ctx context.Context) error {
	c, err := net.DialTimeout("tcp", s.Addr, time.Second)
	if err != nil {
		return err
	}
	_ = c.Close()
	conn, err := s.Dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_, err = pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("\x00probe"),
		CountOnly: true})
	if status.Code(err) == codes.InvalidArgument {
		return nil // it serves, and requires a user
	}
	return err
}

// Dial makes a new client connection that accepts responses of any size.
func (s *Server) Dial(opts ...grpc.DialOption) (*grpc.ClientConn, error) {
	const most = 1<<31 - 1
	return grpc.NewClient("passthrough:///"+s.Addr, append([]grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(most), grpc.MaxCallSendMsgSize(most)),
	}, opts...)...)
}

// Exited returns a channel that is closed when the process has ended.
func (s *Server) Exited() <-chan struct{} { return s.Ended }

// Kill kills the process, and waits until it has ended.
func (s *Server) Kill() error {
	s.Server.Kill()
	return nil
}

// Stop ends the process with SIGTERM, and kills it after testtime.Patience.
func (s *Server) Stop() error {
	s.End()
	return nil
}

// DiskBytes returns the size of all files in the server's data directory.
func (s *Server) DiskBytes() (total int64, err error) {
	err = filepath.WalkDir(s.DataDir(), func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return nil // the server may delete a file in the meantime
		}
		if fi, err := d.Info(); err == nil && fi.Mode().IsRegular() {
			total += fi.Size()
		}
		return nil
	})
	return total, err
}
