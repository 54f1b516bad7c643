package integration

import (
	"context"
	"net"
	"net/url"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// Config takes the place of embed.Config, for the tests of package snapshot.
type Config struct {
	Name                string
	InitialCluster      string
	ClusterState        string
	ListenClientUrls    []url.URL
	AdvertiseClientUrls []url.URL
	ListenPeerUrls      []url.URL
	AdvertisePeerUrls   []url.URL
	SnapshotCount       uint64

	dir string
}

// NewEmbedConfig returns the settings of a member with a new data directory.
func NewEmbedConfig(t testing.TB, name string) *Config {
	return &Config{Name: name, dir: t.TempDir()}
}

// Etcd takes the place of embed.Etcd.
type Etcd struct {
	Server  readyServer
	process process.Server
}

type readyServer struct{}

// ReadyNotify returns a closed channel, because StartEtcd has waited.
func (readyServer) ReadyNotify() <-chan struct{} {
	ready := make(chan struct{})
	close(ready)
	return ready
}

// StartEtcd starts a member on Unix sockets, and returns when it listens.
func StartEtcd(cfg *Config) (*Etcd, error) {
	e := &Etcd{}
	command := []string{serverProgram, "--name", cfg.Name, "--data-dir", cfg.dir,
		"--initial-cluster", cfg.InitialCluster, "--initial-cluster-state", cfg.ClusterState,
		"--listen-client-urls", types.URLs(cfg.ListenClientUrls).String(),
		"--advertise-client-urls", types.URLs(cfg.AdvertiseClientUrls).String(),
		"--listen-peer-urls", types.URLs(cfg.ListenPeerUrls).String(),
		"--initial-advertise-peer-urls", types.URLs(cfg.AdvertisePeerUrls).String()}
	command = withFlag(command, "snapshot-count", cfg.SnapshotCount)
	if err := e.process.Exec(command...); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), testtime.Patience)
	defer cancel()
	return e, e.process.Poll(ctx, func() error {
		conn, err := new(net.Dialer).DialContext(ctx, "unix", cfg.ListenClientUrls[0].Host)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// Close kills the member.
func (e *Etcd) Close() { e.process.Kill() }
