package kube

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// stored returns a value that kube-apiserver 1.34.3 has written in test/e2e/kubernetes.
func stored(t testing.TB, name string) []byte {
	value, err := os.ReadFile("testdata/" + name)
	require.NoError(t, err)
	return value
}

func TestKeysOfANamespace(t *testing.T) {
	for key, want := range map[string]string{
		"/registry/namespaces/shop":            "namespaces/shop",
		"/registry/pods/shop/a":                "pods/a",
		"/registry/services/specs/shop/a":      "services/a",
		"/registry/example.com/widgets/shop/a": "widgets.example.com/a",
		"/registry/namespaces/shop2":           "",
		"/registry/pods/shop2/shop":            "",
		"/registry/clusterroles/shop":          "",
		"/registry/example.com/shop/a":         "",
		"/registry/example.com/widgets/shop":   "",
		"/registry/pods/shop/a/b":              "",
		"pods/shop/a":                          "",
	} {
		k := DefaultRoot.Parse(key)
		if require.Equal(t, want != "", k.In("shop"), key); want != "" {
			require.Equal(t, want, k.String())
		}
	}
}

func TestValuesOfAnAPIServer(t *testing.T) {
	service := Decode(stored(t, "service"))
	require.Equal(t, []any{"Service", "shop-terminating", "web", false},
		[]any{service.Kind, service.Namespace, service.Name, service.Deleting})
	require.Equal(t, "[address 10.0.0.11 address 10.0.0.11 node port 30011]",
		fmt.Sprint(service.Allocations(Services)))

	claim, volume := Decode(stored(t, "claim")), Decode(stored(t, "volume"))
	uid, retained := volume.Claim()
	require.Len(t, uid, 36)
	require.Equal(t, []any{claim.UID, claim.Volume(), true}, []any{uid, volume.Name, retained})
	require.Equal(t, []string{"kubernetes.io/pvc-protection"}, claim.Finalizers)

	for name, controlled := range map[string]bool{"replicaset": true, "widget": false} {
		o := Decode(stored(t, name))
		require.Equal(t, "app0", o.Owners[0].Name)
		require.Equal(t, controlled, o.Controlled())
	}
	require.True(t, IsEncrypted(stored(t, "secret")))
	require.Zero(t, Decode(stored(t, "secret")))
	_, duration := Decode(stored(t, "lease")).Holder()
	require.Equal(t, 15*time.Second, duration)
}

// FuzzDecode: a new holder changes nothing else.
func FuzzDecode(f *testing.F) {
	for _, name := range []string{"lease", "service", "widget"} {
		f.Add(stored(f, name))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		o := Decode(value)
		if o.Kind == "" {
			return
		}
		held := Decode(o.HeldBy("me", time.Unix(1, 2000)))
		_, want := o.Holder()
		holder, duration := held.Holder()
		require.Equal(t, []any{"me", want, o.Metadata(), o.Volume()},
			[]any{holder, duration, held.Metadata(), held.Volume()})
	})
}
