//go:build e2e && unix

package autopilot

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// recoverStep is a request of "cairn recover" to its member.
type recoverStep struct {
	method, path string
	arrives      bool // the member gets it, but the command no response
}

// interruptRecover runs the command through a proxy at front, and sends it a signal at a step.
func interruptRecover(t *testing.T, m *member, front string, at recoverStep, sig syscall.Signal) {
	t.Helper()
	target, err := url.Parse(m.PeerURL())
	require.NoError(t, err)
	forward, reached := httputil.NewSingleHostReverseProxy(target), make(chan struct{}, 1)
	var begun atomic.Bool // before that, a question for the presence belongs to the survey
	intercept := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Path == peer.PathRecover {
			begun.Store(true)
		}
		if r.Method != at.method || r.URL.Path != at.path ||
			at.path == peer.PathJoin && !begun.Load() {
			forward.ServeHTTP(w, r)
			return
		}
		if at.arrives {
			forward.ServeHTTP(httptest.NewRecorder(), r)
		}
		select {
		case reached <- struct{}{}:
		default:
		}
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	})
	listener, err := net.Listen("tcp", front)
	require.NoError(t, err)
	proxy := &httptest.Server{Listener: listener, Config: &http.Server{Handler: intercept}}
	proxy.Start()
	defer proxy.Close()
	var out process.Output
	cmd := exec.CommandContext(t.Context(), process.Binary, "recover", "--yes",
		"--initial-advertise-peer-urls", proxy.URL, "--data-dir", m.Dir)
	cmd.Stdout, cmd.Stderr = &out, &out
	require.NoError(t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		t.Fatalf("it has ended before %v: %v: %s", at, err, &out)
	case <-reached:
	}
	require.NoError(t, cmd.Process.Signal(sig))
	require.ErrorContains(t, <-ended, sig.String(), &out)
}

// addAsAdvised runs the command that a recovery has printed, and starts m with its settings.
func addAsAdvised(f *fleet, advice string, at, m *member) {
	command := regexp.MustCompile(`"cairn (member add .*?)"`).FindStringSubmatch(advice)
	require.NotNil(f.t, command, advice)
	line := strings.NewReplacer("NAME", m.Name, "URL", m.PeerURL()).Replace(command[1])
	out, err := exec.Command(process.Binary,
		strings.Fields(line+patient+" --endpoints "+at.URL())...).CombinedOutput()
	require.NoError(f.t, err, string(out))
	list := regexp.MustCompile(`ETCD_INITIAL_CLUSTER="(.*)"`).FindSubmatch(out)
	require.NotNil(f.t, list, string(out))
	m.Start("--initial-cluster", string(list[1]), "--initial-cluster-state", "existing")
	f.await("learner: false", func() string {
		return fmt.Sprint("learner: ", f.Status(m).IsLearner)
	})
}

func TestAnInterruptedRecoveryIsRepeated(t *testing.T) {
	heavy(t)
	if signal.Ignored(syscall.SIGINT) { // as in a background job; the command would inherit that
		signal.Notify(make(chan os.Signal, 1), syscall.SIGINT)
	}
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			f := &fleet{t: t, Group: *process.NewGroup(t, 2)}
			a, b := f.Members[0], f.Members[1]
			// A member obeys only requests that were signed for one of its own URLs.
			front := process.NewMember(t, "front") // it never starts, and only has an address
			a.Stop()
			a.Start("--initial-advertise-peer-urls", a.PeerURL()+","+front.PeerURL())
			_, err := f.Connect(a).Put(testtime.Context(t), "first", "1")
			require.NoError(t, err)
			for _, round := range []struct {
				steps []recoverStep
				again string // what the command says when it runs to its end
			}{
				{[]recoverStep{{http.MethodGet, peer.PathRecover, true},
					{http.MethodPost, peer.PathRecover, false}}, "a leads the cluster"},
				{[]recoverStep{{http.MethodPost, peer.PathRecover, true}}, "an earlier run"},
				{[]recoverStep{{http.MethodGet, peer.PathJoin, false}}, "an earlier run"},
			} {
				b.Kill()
				require.NoError(t, os.RemoveAll(b.Dir))
				f.await("a removes b", func() string { out, _ := recoverAt(a); return out })
				for _, step := range round.steps {
					interruptRecover(t, a, front.Peer, step, sig)
				}
				var out string
				f.await("cairn member add", func() string { // it fails while the member restarts
					out, _ = recoverAt(a, "--yes")
					return out
				})
				// A member that has not stopped yet takes the request once more.
				require.Regexp(t, round.again+"|a leads the cluster", out)
				a.Await()
				addAsAdvised(f, out, a, b)
				got, err := f.Connect(b).Get(testtime.Context(t), "first")
				require.NoError(t, err)
				require.Len(t, got.Kvs, 1)
			}
		})
	}
}
