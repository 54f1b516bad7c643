//go:build e2e

package process

import (
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

func TestMain(m *testing.M) { os.Exit(Main(m)) }

// divertedTest sends the failures of assertions elsewhere.
type divertedTest struct {
	testing.TB
	to require.TestingT
}

func (d divertedTest) Errorf(format string, args ...any) { d.to.Errorf(format, args...) }
func (d divertedTest) FailNow()                          { d.to.FailNow() }

func failureOf(t *testing.T, f func(testing.TB)) error {
	return testtime.Assertions(func(c require.TestingT) { f(divertedTest{t, c}) })()
}

// launchSleeper starts a member that serves nothing, and handles no signal.
func launchSleeper(t testing.TB) *Member {
	m := NewMember(t, "sleeper")
	require.NoError(t, m.Exec("sleep", "3600"))
	return m
}

func TestProcessesEndWithTheirTest(t *testing.T) {
	var member, other *Server
	t.Run("owner", func(t *testing.T) {
		member, other = &launchSleeper(t).Server, Background(t, "sleep", "3600")
	})
	require.False(t, member.Running())
	require.False(t, other.Running())
}

func TestStopDemandsACleanExit(t *testing.T) {
	err := failureOf(t, func(t testing.TB) { launchSleeper(t).Stop() })
	require.ErrorContains(t, err, "signal: terminated")
}

func TestAwaitWaitsForALeader(t *testing.T) {
	var requests atomic.Int32
	health := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) < 3 {
			w.Header().Set("Retry-After", "1")
		}
	}))
	defer health.Close()
	m := launchSleeper(t)
	m.Client = health.Listener.Addr().String()
	m.Await()
	require.EqualValues(t, 3, requests.Load())
}

func TestAgreeNoticesDifferentData(t *testing.T) {
	var g Group
	for _, value := range []string{"a", "b"} {
		m := StartSingle(t)
		_, err := m.Connect().Put(testtime.Context(t), "key", value)
		require.NoError(t, err)
		g.Members = append(g.Members, m)
	}
	err := failureOf(t, func(t testing.TB) {
		g.T = t
		g.requireSameData(2)
	})
	require.ErrorContains(t, err, "different data")
}

func TestAScriptFindsNoLeaderWithoutAnAnswer(t *testing.T) {
	const script = `. ./cluster.sh
curl() { return 7; }
sleep 3600 &
process[m1]=$! client[m1]=unused
! leader`
	t.Setenv("CAIRN_BIN", Binary)
	Background(t, "bash", "-c", script).AwaitSuccess(t)
}
