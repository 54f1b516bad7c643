package clientsrv

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

type records map[string]any

func (r records) LookupSRV(
	_ context.Context, service, proto, name string,
) (string, []*net.SRV, error) {
	switch v := r["_"+service+"._"+proto+"."+name].(type) {
	case []*net.SRV:
		return "", v, nil
	case error:
		return "", nil, v
	}
	return "", nil, nil
}

// G-43, D-41.
func TestLookup(t *testing.T) {
	const secure, plain = "_etcd-client-ssl._tcp.dom", "_etcd-client._tcp.dom"
	a := []*net.SRV{{Target: "a.dom.", Port: 1, Priority: 2, Weight: 3}}
	b := []*net.SRV{{Target: "b.dom", Port: 2}}
	noA, noB := errors.New("no a"), errors.New("no b")
	got, err := Lookup(t.Context(), records{secure: a, plain: b}, "dom", "")
	require.NoError(t, err)
	require.Equal(t, []Endpoint{{Addr: "a.dom:1", Secure: true, Priority: 2, Weight: 3},
		{Addr: "b.dom:2"}}, got)
	require.Equal(t, "https://a.dom:1", got[0].URL())
	require.Equal(t, "http://b.dom:2", got[1].URL())
	got, err = Lookup(t.Context(), records{secure: noA, plain: b}, "dom", "")
	require.NoError(t, err)
	require.Equal(t, []Endpoint{{Addr: "b.dom:2"}}, got)
	_, err = Lookup(t.Context(), records{secure: noA, plain: noB}, "dom", "")
	require.EqualError(t, err, "dns lookup errors: no a and no b")
	got, err = Lookup(t.Context(), records{"_etcd-client-x._tcp.dom": b}, "dom", "x")
	require.NoError(t, err)
	require.Len(t, got, 1)
}
