//go:build e2e && unix

package cluster

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// A member that waits for the others reports that: over HTTP at once, to cairn's client after a
// short time, and in its log.
func TestAMemberWithoutAMajority(t *testing.T) {
	t.Parallel()
	g := &process.Group{T: t}
	for _, name := range []string{"m1", "m2", "m3"} {
		g.Members = append(g.Members, process.NewMember(t, name))
	}
	one, two, three := g.Members[0], g.Members[1], g.Members[2]
	one.Launch("--initial-cluster", g.Initial())
	ask := func(path string) (status int, body string) {
		way := http.Client{Transport: &http.Transport{DisableKeepAlives: true},
			Timeout: testtime.Patience}
		testtime.Until(t, path, func() bool {
			r, err := way.Get(one.URL() + path)
			if err != nil {
				return false // it does not listen yet
			}
			defer r.Body.Close()
			b, err := io.ReadAll(r.Body)
			require.NoError(t, err)
			status, body = r.StatusCode, string(b)
			return true
		})
		return status, body
	}
	why := "waiting for 1 more of 3 members: cannot reach "
	for path, want := range map[string]string{"/health": `{"health":"false","reason":"` + why,
		"/readyz": "[-]ready failed: " + why, "/v2/keys/": why, "/v3/kv/range": why} {
		code, body := ask(path)
		require.Equal(t, http.StatusServiceUnavailable, code, path)
		require.Contains(t, body, want)
		require.Contains(t, body, "m2 at "+two.PeerURL())
		require.Contains(t, body, "m3 at "+three.PeerURL())
	}
	code, body := ask("/version")
	require.Equal(t, http.StatusOK, code)
	require.Contains(t, body, `"etcdcluster":"not_decided"`)
	code, _ = ask("/livez")
	require.Equal(t, http.StatusOK, code, "a restart of this member would not help")
	own, err := client.New(client.Config{Endpoints: []string{one.URL()}, MaxUnaryRetries: 1})
	require.NoError(t, err)
	defer func() { _ = own.Close() }()
	_, err = own.Get(testtime.Context(t), "k")
	require.Equal(t, codes.Unavailable, status.Code(err), "%v", err)
	require.ErrorContains(t, err, why)
	_, err = own.Get(testtime.Context(t), "k", client.WithSerializable())
	require.ErrorContains(t, err, why, "the others may have keys that this member has never seen")
	_, err = own.Status(testtime.Context(t), one.URL())
	require.NoError(t, err)
	testtime.Until(t, "the reason in the log", func() bool {
		return strings.Contains(one.Out.String(), "this member does not serve clients yet") &&
			strings.Contains(one.Out.String(), why)
	})

	c := g.Connect(one)
	two.Launch("--initial-cluster", g.Initial())
	one.Await()
	_, err = c.Put(testtime.Context(t), "k", "v")
	require.NoError(t, err)
	require.Contains(t, one.Out.String(), "ready to serve client requests")
}

// TestStopWithoutAMajority: a member that waits for a majority stops without an error
// when it gets SIGTERM.
func TestStopWithoutAMajority(t *testing.T) {
	t.Parallel()
	m, other := process.NewMember(t, "a"), process.NewMember(t, "b")
	m.Launch("--initial-cluster", "a="+m.PeerURL()+",b="+other.PeerURL())
	m.Out.Await(t, "serving client traffic")
	m.Stop()
}
