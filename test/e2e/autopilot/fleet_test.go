//go:build e2e && unix

package autopilot

import (
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/peer/clustersecret"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
	"github.com/cairn-kv/cairn/test/workload"
)

var long = flag.Bool("long", false, "run all tests")

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(process.Main(m))
}

const patient = " --dial-timeout=1m --command-timeout=1m"

type member = process.Member

// fleet has members with TLS, a cluster secret, and users. Members are the present voters.
type fleet struct {
	process.Group
	t      *testing.T
	ca     *certs.CA
	root   certs.Pair
	common []string
}

func secretFile(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(file, []byte(clustersecret.New().String()), 0o600))
	return file
}

func heavy(t *testing.T) {
	if !*long {
		t.Skip("it needs -long")
	}
	t.Parallel()
}

// plan returns n listed members that have not started.
func plan(t *testing.T, n int) *fleet {
	f := &fleet{t: t, Group: process.Group{T: t}, ca: certs.NewCA(t, "ca")}
	f.root = f.ca.Issue(t, "root", nil)
	server := f.ca.Issue(t, "server", []string{"127.0.0.1"})
	f.common = []string{"--cluster-secret-file", secretFile(t), "--cert-file", server.Cert,
		"--key-file", server.Key, "--trusted-ca-file", f.ca.File, "--client-cert-auth"}
	f.extend(n)
	return f
}

// extend adds members whose list has all members.
func (f *fleet) extend(n int) (added []*member) {
	for range n {
		m := f.machine(fmt.Sprintf("m%d", len(f.Members)+1))
		f.Members, added = append(f.Members, m), append(added, m)
	}
	for _, m := range added {
		m.Flags = append(m.Flags, "--initial-cluster", f.Initial())
	}
	return added
}

func (f *fleet) machine(name string, flags ...string) *member {
	m := process.NewMember(f.t, name,
		slices.Concat(f.common, []string{"--autopilot", "--replace-after=10s"}, flags)...)
	m.TLS = &tls.Config{RootCAs: f.ca.Pool(), Certificates: []tls.Certificate{f.root.TLS(f.t)}}
	f.t.Cleanup(func() {
		if f.t.Failed() && m.Out != nil {
			out := m.Out.String()
			f.t.Logf("%s:\n%s", name, out[max(0, len(out)-2500):])
		}
	})
	return m
}

// spare starts a member that is not in its list.
func (f *fleet) spare(name string, flags ...string) *member {
	m := f.machine(name, append([]string{"--initial-cluster", f.Initial()}, flags...)...)
	m.Launch()
	return m
}

func launch(all ...*member) {
	for _, m := range all {
		m.Launch()
	}
}

func found(t *testing.T, n int) *fleet {
	f := plan(t, n)
	launch(f.Members...)
	f.begin()
	return f
}

// begin waits for a new cluster, and turns authentication on.
func (f *fleet) begin() {
	f.awaitVoters(f.Members...)
	for _, line := range []string{"user add root --no-password", "user grant-role root root",
		"auth enable", "put first 1"} {
		f.must(f.Members[0], "ctl "+line)
	}
}

func (f *fleet) run(at *member, line string) (string, error) {
	return f.runProgram(process.Binary, at, line)
}

func (f *fleet) runProgram(program string, at *member, line string) (string, error) {
	out, err := exec.Command(program, append(strings.Fields(line), "--endpoints", at.URL(),
		"--cacert", f.ca.File, "--cert", f.root.Cert, "--key", f.root.Key)...).CombinedOutput()
	return string(out), err
}

func (f *fleet) must(at *member, line string) string {
	f.t.Helper()
	out, err := f.run(at, line+patient)
	require.NoError(f.t, err, out)
	return out
}

func (f *fleet) await(text string, in func() string) {
	f.t.Helper()
	testtime.UntilNoError(f.t, strconv.Quote(text), func() error {
		got := in()
		if !strings.Contains(got, text) {
			return errors.New(got[max(0, len(got)-1500):])
		}
		return nil
	})
}

func (f *fleet) logs(m *member, text string) {
	f.t.Helper()
	f.await(text, m.Out.String)
}

// shows waits until status and doctor print a text.
func (f *fleet) shows(at *member, text string) {
	f.t.Helper()
	for _, command := range []string{"status", "doctor"} {
		f.await(text, func() string {
			out, _ := f.run(at, command)
			return out
		})
	}
}

// get returns the status and the body of a page.
func get(m *member, path string) string {
	resp, body, err := m.Page(path, testtime.Patience)
	if err != nil {
		return err.Error()
	}
	return resp.Status + " " + body
}

// awaitVoters waits until these processes are ready, and the only members.
func (f *fleet) awaitVoters(all ...*member) {
	f.t.Helper()
	f.Members = all
	for _, m := range all {
		f.await("200 OK", func() string { m.Alive(); return get(m, "/readyz") })
	}
	f.await(fmt.Sprint(len(all), " members"), func() string {
		out, _ := f.run(all[0], "ctl member list")
		return fmt.Sprint(strings.Count(out, "started,"), " members: ", out)
	})
}

func (f *fleet) empty(m *member) {
	m.Kill()
	require.NoError(f.t, os.RemoveAll(m.Dir))
}

func (f *fleet) hasFirstKey(m *member) {
	f.t.Helper()
	require.Equal(f.t, "first\n1\n", f.must(m, "ctl get first"))
}

// load runs a writer, a watch and a lease. check ends them: nothing acknowledged may be missing.
func (f *fleet) load(at ...*member) (check func()) {
	c, t := f.Connect(at...), f.t
	lease, err := c.Grant(t.Context(), 60)
	require.NoError(t, err)
	_, err = c.Put(t.Context(), "leased", "v", clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	_, err = c.KeepAlive(t.Context(), lease.ID)
	require.NoError(t, err)
	l := workload.Start(t, workload.Config{OnlyNew: true, Think: 50 * time.Millisecond,
		Timeout: 5 * time.Second})
	l.AddWatcher(workload.Etcd(c))
	l.Add("", workload.Etcd(c))
	return func() {
		t.Helper()
		leased, err := c.Get(testtime.Context(t), "leased")
		require.NoError(t, err)
		require.Len(t, leased.Kvs, 1)
		l.Finish(workload.Etcd(c))
		f.Agree()
	}
}
