package registry

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChooseIP(t *testing.T) {
	for _, tc := range []struct{ why, listen, source, interfaces, want string }{
		{"the way to the cluster", "", "10.0.0.7", "172.17.0.1 10.0.0.7", "10.0.0.7"},
		{"over IPv6", "::", "fd00::7", "10.0.0.7 fd00::7", "fd00::7"},
		{"a listener for IPv4", "0.0.0.0", "fd00::7", "fd00::7 10.0.0.7", "10.0.0.7"},
		{"a local member", "", "127.0.0.1", "fe80::1 fd00::7 10.0.0.7 172.17.0.1", "10.0.0.7"},
		{"a Unix socket", "::", "", "169.254.0.1 fd00::7", "fd00::7"},
		{"no network", "", "::1", "fe80::1", "127.0.0.1"},
	} {
		listen, _ := netip.ParseAddr(tc.listen)
		source, _ := netip.ParseAddr(tc.source)
		var interfaces []netip.Addr
		for ip := range strings.FieldsSeq(tc.interfaces) {
			interfaces = append(interfaces, netip.MustParseAddr(ip))
		}
		require.Equal(t, tc.want, chooseIP(listen, source, interfaces).String(), tc.why)
	}
}
