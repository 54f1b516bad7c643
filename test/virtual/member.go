package virtual

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/lifecycle"
	"github.com/cairn-kv/cairn/internal/server"
	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/test/memnet"
	"github.com/cairn-kv/cairn/test/misread"
)

// Member is a machine with a disk, and the member that runs on it. Only the goroutine of the test
// may start and stop it.
type Member struct {
	Name string
	// Misreads makes the member skip or alter an entry.
	Misreads misread.Fault

	cluster *Cluster
	addr    netip.Addr
	tls     config.TLSConfig
	joins   bool // the first start finds a cluster that runs
	disk    *disk
	calls   int64  // to the disks that crashes have replaced
	dir     string // "" before the first start on this disk
	starts  int
	offset  atomic.Int64   // of the wall clock
	process *process       // nil while the member is down
	running sync.WaitGroup // also counts crashed processes that still clean up
}

// process is one run of a member.
type process struct {
	host    *memnet.Host
	stop    context.CancelFunc
	started chan struct{} // closed when the member serves
	ended   chan struct{}
	err     error // why it has ended
}

// URL is the client URL.
func (m *Member) URL() string { return m.cluster.url(m.addr, clientPort).String() }

// PeerURL is the peer URL.
func (m *Member) PeerURL() string { return m.cluster.url(m.addr, peerPort).String() }

// SetClockOffset makes the wall clock wrong that config.Env.Clock stands for.
func (m *Member) SetClockOffset(d time.Duration) { m.offset.Store(int64(d)) }

// Start starts the member. It does not wait, because a member serves only with a quorum.
func (m *Member) Start() {
	c := m.cluster
	c.t.Helper()
	require.Nil(c.t, m.process, "%s runs already", m.Name)
	if m.dir == "" {
		m.dir = m.nextDir()
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &process{host: c.net.Host(m.addr), stop: stop, started: make(chan struct{}),
		ended: make(chan struct{})}
	cfg := c.options(m)
	cfg.DataDir = m.dir
	env := config.Env{Listen: p.host.Listen, Dial: c.calls.observe(p.host.Dial), FS: m.disk,
		NoWindow: c.NoWindow}
	env.Misread = m.Misreads.Read
	if c.ColdValues {
		env.ValueBytes = 512
	}
	if c.Counted {
		env.Store = c.store
	}
	if c.hanging != nil {
		env.Store = objects.Timed(c.hanging)
	}
	env.Recovering = cfg.Env().Recovering // a test may begin between the command and the restart
	env.Clock = func() time.Time { return time.Now().Add(time.Duration(m.offset.Load())) }
	m.process = p
	m.running.Go(func() {
		defer close(p.ended)
		defer p.host.Kill()
		// As the program does, it starts again after each "cairn recover".
		for again := true; again; env.Recovering = true {
			life, restart := context.WithCancel(ctx)
			env.Recover = restart
			cfg.SetEnv(env)
			p.err = p.run(life, cfg)
			again = life.Err() != nil && ctx.Err() == nil
			restart()
		}
	})
}

func (p *process) run(ctx context.Context, cfg config.Config) error {
	s, err := server.Start(ctx, cfg)
	if err != nil {
		return err
	}
	if !isClosed(p.started) {
		close(p.started)
	}
	select {
	case <-ctx.Done():
	case <-s.Done():
		err = s.Err()
	}
	return errors.Join(err, s.Stop())
}

// Recover runs "cairn recover --yes" for the member, on the machine of a member that runs. nil
// stands for the machine of a client.
func (m *Member) Recover(on *Member) (output string, err error) {
	return m.recover(on, lifecycle.Consent{Yes: true})
}

// PlanRecovery runs "cairn recover" without --yes, which always fails.
func (m *Member) PlanRecovery() error {
	_, err := m.recover(m, lifecycle.Consent{})
	return err
}

// Overrule runs "cairn recover --yes --overrule" on the machine of the member.
func (m *Member) Overrule() (output string, err error) {
	return m.recover(m, lifecycle.Consent{Yes: true, Overrule: true})
}

// DeleteRemoval deletes the file with which a removed member stays out.
func (m *Member) DeleteRemoval() {
	require.NoError(m.cluster.t, m.disk.Remove(filepath.Join(m.dir, "member", "removed")))
}

func (m *Member) recover(on *Member, consent lifecycle.Consent) (output string, err error) {
	cfg, host := m.cluster.options(m), m.cluster.newHost()
	if on != nil {
		host = on.process.host
	}
	cfg.DataDir = m.dir
	cfg.SetEnv(config.Env{Dial: host.Dial, FS: m.disk})
	var out strings.Builder
	err = server.Recover(context.Background(), &cfg, consent, &out)
	return out.String(), err
}

// nextDir makes a data directory in the operating system, for the files that are not in Env.FS.
func (m *Member) nextDir() string {
	m.starts++
	dir := filepath.Join(m.cluster.dir, fmt.Sprint(m.Name, "-", m.starts))
	require.NoError(m.cluster.t, os.Mkdir(dir, 0o700))
	return dir
}

// Await waits until the member serves clients, or returns why it does not.
func (m *Member) Await() error {
	select {
	case <-m.process.started:
		return nil
	case <-m.process.ended:
		return fmt.Errorf("%s has ended: %w", m.Name, m.process.err)
	case <-time.After(patience):
		return fmt.Errorf("%s does not serve after %v", m.Name, patience)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Serves reports whether the member has finished its start, and has not ended. A spare does not.
func (m *Member) Serves() bool {
	return m.process != nil && isClosed(m.process.started) && !isClosed(m.process.ended)
}

// Ended reports whether the member has ended by itself, and why. A removed member has no error.
func (m *Member) Ended() (ended bool, why error) {
	if m.process == nil || !isClosed(m.process.ended) {
		return false, nil
	}
	return true, m.process.err
}

// Stop ends the member as SIGTERM does, and waits for its end.
func (m *Member) Stop() error {
	p := m.process
	m.process = nil
	p.stop()
	<-p.ended
	return p.err
}

// Crash ends the member at once. Its disk loses a random part of what was not synced.
//
// Nothing can kill goroutines. So the old process loses its network, and stops on a disk and in a
// directory that nobody uses any more. The next start gets copies of both.
func (m *Member) Crash() {
	p, t := m.process, m.cluster.t
	if p == nil {
		return
	}
	time.Sleep(time.Nanosecond) // all other goroutines wait now, so the files do not change
	old, oldDir := m.disk, m.dir
	m.process, m.dir = nil, m.nextDir()
	m.calls += old.calls()
	var err error
	m.disk, err = old.crash(oldDir, m.dir)
	p.host.Kill()
	require.NoError(t, errors.Join(err, os.CopyFS(m.dir, os.DirFS(oldDir))))
	old.repair()
	p.stop()
}

// Wipe crashes the member, and gives it an empty disk. Without autopilot, replace the member in the
// cluster before its next Start.
func (m *Member) Wipe() {
	m.Crash()
	m.disk, m.dir, m.joins = newDisk(), "", true
}

// Get returns a page of the client port, such as /health or /metrics. The status is 0 if the member
// does not answer within ten seconds.
func (m *Member) Get(path string) (status int, body string) {
	client := m.cluster.HTTP()
	client.Timeout = 10 * time.Second
	defer client.CloseIdleConnections()
	response, err := client.Get(m.URL() + path)
	if err != nil {
		return 0, err.Error()
	}
	text, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(text)
}

// Leads reports whether the member says that it is the leader.
func (m *Member) Leads() bool {
	if !m.Serves() {
		return false
	}
	status, metrics := m.Get("/metrics")
	return status == http.StatusOK && strings.Contains(metrics, "\netcd_server_is_leader 1\n")
}
