//go:build long

package client_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/cairntest"
	"github.com/cairn-kv/cairn/client/naming/endpoints"
	"github.com/cairn-kv/cairn/client/registry"
)

func TestRegistry(t *testing.T) {
	t.Parallel()
	s := cairntest.New(t)
	admin := s.Client()
	shop := registry.Service{Client: s.Client(), Name: "shop"}
	var b *registry.Registration
	step := 0
	for all, err := range shop.Instances(soon(t)) {
		require.NoError(t, err)
		var addrs []string
		for _, in := range all {
			addrs = append(addrs, in.Addr)
		}
		switch step++; step {
		case 1:
			require.Empty(t, addrs)
			a, err := shop.Register(soon(t), registry.Instance{Addr: "a:1", Metadata: "x"})
			require.NoError(t, err)
			defer func() { _ = a.Close() }()
		case 2:
			require.Equal(t, []registry.Instance{{Addr: "a:1", Metadata: "x"}}, all)
			b, err = shop.Register(soon(t), registry.Instance{Addr: "b:1"})
			require.NoError(t, err)
		case 3:
			require.Equal(t, []string{"a:1", "b:1"}, addrs)
			m, err := endpoints.NewManager(admin, "shop")
			require.NoError(t, err)
			found, err := m.List(soon(t))
			require.NoError(t, err)
			require.Len(t, found, 2)
			require.NoError(t, b.Close())
		case 4: // a lost lease
			require.Equal(t, []string{"a:1"}, addrs)
			leases, err := admin.Leases(soon(t))
			require.NoError(t, err)
			_, err = admin.Revoke(soon(t), leases.Leases[0].ID)
			require.NoError(t, err)
		case 5:
			require.Empty(t, addrs)
		case 6:
			require.Equal(t, []string{"a:1"}, addrs, "it has registered again")
			return
		}
	}
}

func TestARegistrationComesBack(t *testing.T) {
	t.Parallel()
	c := cairntest.New(t).Client()
	shop, in := registry.Service{Client: c, Name: "shop"}, registry.Instance{Addr: "a:1"}
	r, err := shop.Register(soon(t), in)
	require.NoError(t, err)
	defer func() { _ = r.Close() }()
	awaitInstance := func() {
		for all, err := range shop.Instances(soon(t)) {
			require.NoError(t, err)
			if len(all) == 1 {
				return
			}
		}
	}
	_, err = c.Delete(soon(t), "shop/a:1")
	require.NoError(t, err)
	awaitInstance()
	twin, err := shop.Register(soon(t), in)
	require.NoError(t, err)
	require.NoError(t, twin.Close())
	awaitInstance()
}

func TestInstancesOfOneService(t *testing.T) {
	t.Parallel()
	c := cairntest.New(t).Client()
	for key, value := range map[string]string{
		"shop/1": `{"Addr":"a:1"}`, "shop/unix:///run/s": `{"Addr":"unix:///run/s"}`,
		"shop/admin/b:1": `{"Addr":"b:1"}`, "shop/config": `{"x":1}`, "shop/note": "text",
	} {
		_, err := c.Put(soon(t), key, value)
		require.NoError(t, err)
	}
	want := []registry.Instance{{Addr: "a:1"}, {Addr: "unix:///run/s"}}
	for all, err := range (registry.Service{Client: c, Name: "shop"}).Instances(soon(t)) {
		require.NoError(t, err)
		require.Equal(t, want, all)
		if want = want[1:]; len(want) == 0 {
			return
		}
		_, err = c.Put(soon(t), "shop/1", "no instance any more")
		require.NoError(t, err)
	}
}
