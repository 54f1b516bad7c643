//go:build e2e && linux

package sick

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/faultlab"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// post returns the status of the response, or 0.
func post(url, body string) int {
	r, err := http.Post(url, "application/x-www-form-urlencoded", strings.NewReader(body))
	if err != nil || r.Body.Close() != nil {
		return 0
	}
	return r.StatusCode
}

func (s *scene) python() *process.Server {
	return s.start("/usr/bin/python3", "client.py", strings.Split(s.sick.URL(), ":")[1][2:])
}

// These clients are never refused. They wait for the request timeout, as in etcd.
func TestOtherClientsLeaveAfterATimeout(t *testing.T) {
	t.Parallel()
	s := newScene(t, cairn)
	s.cause(faultlab.Isolated)
	node := s.start("node", "client.js", s.sick.URL(), s.Members[0].URL(), s.Members[2].URL())
	require.Equal(t, "timeout\n", s.output(s.python()))
	require.Equal(t, 504, post(s.sick.URL()+"/v3/kv/put", `{"key": "aw=="}`))
	require.Equal(t, 500, post(s.sick.URL()+"/v2/keys/k", "value=v"))
	require.Contains(t, s.output(node), "version 30, events in order: true")
	t.Log(node.Printed())
}

func TestOtherWatchesEndOnlyIfTheyAsk(t *testing.T) {
	t.Parallel()
	s := newScene(t, cairn)
	watch := func(method, path, body string, asks bool) *bufio.Reader {
		q, err := http.NewRequestWithContext(s.ctx, method, s.sick.URL()+path,
			strings.NewReader(body))
		require.NoError(t, err)
		if asks {
			q.Header.Set("X-Cairn-Retry", "1")
		}
		r, err := http.DefaultClient.Do(q)
		require.NoError(t, err)
		t.Cleanup(func() { _ = r.Body.Close() })
		return bufio.NewReader(r.Body)
	}
	expect := func(r *bufio.Reader, want string) {
		for line, err := "", error(nil); !strings.Contains(line, want); {
			require.NoError(t, err, "no %s", want)
			line, err = r.ReadString('\n')
		}
	}
	const create, v2 = `{"create_request": {"key": "aw=="}}`, "/v2/keys/k?wait=true&recursive=true"
	staysV3, staysV2 := watch("POST", "/v3/watch", create, false), watch("GET", v2, "", false)
	movesV3, movesV2 := watch("POST", "/v3/watch", create, true), watch("GET", v2, "", true)
	python := s.start("/usr/bin/python3", "watcher.py", strings.Split(s.sick.URL(), ":")[1][2:])
	testtime.Until(s.t, "Python watches", func() bool {
		return strings.Contains(python.Printed(), "watching")
	})
	s.cause(faultlab.Isolated)
	expect(movesV3, "cannot serve now")
	_, err := movesV2.ReadByte()
	require.ErrorIs(t, err, io.EOF)
	testtime.Until(s.t, "a long fault", func() bool {
		return strings.Contains(python.Printed(), "failed")
	})
	require.Equal(t, 200, post(s.Members[0].URL()+"/v3/kv/put", `{"key":"aw==","value":"bmV3"}`))
	require.Equal(t, 201, post(s.Members[0].URL()+"/v2/keys/k", "value=new"))
	require.NoError(t, s.Repair())
	expect(staysV3, "bmV3")
	expect(staysV2, "new")
	require.Contains(t, s.output(python), "new\n")
}

func TestToolsWorkOnASickMember(t *testing.T) {
	t.Parallel()
	s := newScene(t, cairn)
	ask := func(path string, args ...string) *process.Server {
		return s.start(path, append(args, "--endpoints", s.sick.URL())...)
	}
	s.output(ask(etcdctl, "put", "k", "v"))
	s.cause(faultlab.Isolated)
	put := ask(etcdctl, "put", "k", "later", "--command-timeout", testtime.Patience.String())
	time.Sleep(8 * time.Second) // real time: the first attempt of the put times out
	require.Contains(t, s.output(ask(etcdctl, "endpoint", "status")), "no leader")
	require.Equal(t, "k\nv\n", s.output(ask(etcdctl, "get", "k", "--consistency=s")))
	require.Contains(t, s.output(ask(etcdctl, "member", "list", "--consistency=s")), "started")
	s.output(ask(etcdctl, "endpoint", "hashkv"))
	s.output(ask(etcdctl, "snapshot", "save", filepath.Join(t.TempDir(), "backup")))
	doctor := ask(cairn, "doctor")
	testtime.Until(t, "the doctor", func() bool { return !doctor.Running() })
	require.Contains(t, doctor.Printed(), "the network between them fails")
	for path, want := range map[string]string{"/livez": "ok", "/ui/": "<html",
		"/readyz":  "cannot reach a leader",
		"/metrics": `cairn_redirecting_clients{cause="no_quorum"} 1`} {
		_, body := s.sick.Get(path)
		require.Contains(t, body, want)
	}
	require.NoError(t, s.Repair())
	require.Contains(t, s.output(put), "OK\n")
}

const puts = 30

func (s *scene) putAndSee(c *clientv3.Client, w clientv3.WatchChan) {
	for i := range puts {
		_, err := c.Put(s.ctx, "k", fmt.Sprint(i))
		require.NoError(s.t, err)
	}
	s.see(w)
}

func (s *scene) see(w clientv3.WatchChan) {
	for next := 0; next < puts; {
		r, open := <-w
		require.NoError(s.t, r.Err())
		require.True(s.t, open)
		for _, e := range r.Events {
			require.Equal(s.t, fmt.Sprint(next%puts), string(e.Kv.Value))
			next++
		}
	}
}

func TestProxiesOfV3(t *testing.T) {
	t.Parallel()
	for i, proxy := range []string{"gateway", "grpc-proxy"} {
		t.Run(proxy, func(t *testing.T) {
			s, addr := newScene(t, cairn), fmt.Sprint("127.0.0.1:2379", i)
			s.start(cairn, proxy, "start", "--listen-addr", addr,
				"--endpoints", strings.Join(s.URLs(), ","))
			watches := map[*clientv3.Client]clientv3.WatchChan{}
			for range s.Members { // the gateway gives each member one of the clients
				c := s.connect(clientv3.Config{}, addr)
				watches[c] = c.Watch(s.ctx, "k")
			}
			s.cause(faultlab.Isolated)
			began := time.Now()
			for c, w := range watches {
				s.putAndSee(c, w)
			}
			t.Log("puts and events took", time.Since(began))
		})
	}
}

func TestProxyOfV2(t *testing.T) {
	t.Parallel()
	s := newScene(t, cairn)
	const url = "http://127.0.0.1:23799"
	s.start(cairn, "--proxy=on", "--listen-client-urls", url, "--data-dir", t.TempDir(),
		"--initial-cluster", "a="+strings.Replace(s.sick.URL(), "2379", "2380", 1))
	testtime.Until(s.t, "the proxy serves", func() bool {
		return post(url+"/v2/keys/k", "value=v") == 201
	})
	for _, s.sick = range s.Members { // the proxy prefers one of them
		s.cause(faultlab.Isolated)
		require.Equal(t, 201, post(url+"/v2/keys/k", "value=v"))
		require.NoError(t, s.Repair())
		require.NoError(t, s.sick.Await(s.ctx, "/readyz", http.StatusOK))
	}
}

func TestAMemberExitsWhenItsLogFails(t *testing.T) {
	t.Parallel()
	s := newScene(t, cairn)
	c := s.connect(clientv3.Config{}, s.Members[0].URL())
	require.NoError(t, faultlab.SyncFails(s.Cluster, s.sick))
	s.putAndSee(c, c.Watch(s.ctx, "k"))
	code, err := s.sick.ExitCode(s.ctx)
	require.NoError(t, err)
	require.Equal(t, 1, code)
	require.Contains(t, s.sick.Log(), "check the disk, and start the member again")
	require.NoError(t, s.sick.Start())
	s.see(s.connect(clientv3.Config{}, s.sick.URL()).Watch(s.ctx, "k", clientv3.WithRev(1)))
}
