package advertise

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

func TestWhichURLACallerGets(t *testing.T) {
	const local, afar, loopback = "127.0.0.1:5", "10.0.0.9:5", "http://localhost:2379"
	for name, c := range map[string]struct {
		chosen, other      bool
		from, called       string
		stored, want, told string
	}{
		"a second container": {from: afar, called: "etcd:2379", want: "http://etcd:2379"},
		"a published port":   {from: afar, called: "localhost:12", want: "http://localhost:12"},
		"a sidecar":          {from: local, called: "etcd:2379", want: "http://etcd:2379"},
		"IPv6": {from: "[fd00::9]:5", called: "[fd00::1]:1",
			want: "http://[fd00::1]:1"},
		"all addresses": {stored: "https://0.0.0.0:2379", from: afar, called: "etcd",
			want: "https://etcd"},
		"this machine":    {from: local, called: "127.0.0.1:2379"},
		"a Unix socket":   {from: "@", called: "localhost"},
		"no host":         {from: afar},
		"a path":          {from: afar, called: "etcd/x"},
		"a user":          {from: afar, called: "me@etcd"},
		"a real address":  {stored: "http://10.0.0.1:2379", from: afar, called: "etcd:2379"},
		"a chosen URL":    {chosen: true, from: afar, called: "etcd:2379", told: "10.0.0.9"},
		"chosen to fit":   {chosen: true, from: afar, called: "localhost:2379"},
		"another member":  {other: true, from: afar, called: "etcd:2379", told: "10.0.0.9"},
		"a local cluster": {other: true, from: local, called: "localhost:2379"},
	} {
		u, m := &URLs{Self: 1, IsDefault: !c.chosen}, cluster.Member{ID: 1}
		if c.other {
			m.ID = 2
		}
		if c.stored == "" {
			c.stored = loopback
		}
		if c.want == "" {
			c.want = c.stored
		}
		m.ClientURLs = []string{c.stored}
		require.Equal(t, []string{c.want}, u.For(Caller{c.from, c.called}, m), name)
		require.Equal(t, c.told, u.Misled(), name)
		require.Equal(t, c.stored, m.ClientURLs[0], name)
	}
}

func TestTheAuthorityOfACallBecomesAnAddress(t *testing.T) {
	local := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 2379}
	for authority, want := range map[string]string{
		"etcd:12379":           "etcd:12379",
		"etcd":                 "etcd:2379",
		"[fd00::1]":            "[fd00::1]:2379",
		"#initially=[etcd:12]": "10.0.0.1:2379",
		"":                     "10.0.0.1:2379",
	} {
		require.Equal(t, want, CalledByGRPC(authority, local), authority)
	}
	require.Empty(t, CalledByGRPC("etcd:1", &net.UnixAddr{}))
}
