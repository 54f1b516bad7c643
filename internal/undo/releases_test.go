package undo

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

func TestAnEncryptedRecordGetsOnlyObjectsThatMustBeItsOwn(t *testing.T) {
	record := kube.Key{Folder: kube.Secrets, Namespace: "flux", Name: "sh.helm.release.v1.blog.v1"}
	role := func(namespace string) kube.Key {
		return kube.Key{Folder: "roles", Namespace: namespace, Name: "blog"}
	}
	foundAmong := func(namespaces ...string) []kube.Key {
		f := newReleaseFinder([]kube.Key{record})
		f.add(record, kube.Object{}, []byte("k8s:enc:kms:v2:plugin:data"))
		for _, namespace := range namespaces {
			value := fmt.Appendf(nil, `{"apiVersion":"v1","kind":"Role","metadata":{"annotations":`+
				`{"meta.helm.sh/release-name":"blog","meta.helm.sh/release-namespace":%q}}}`, namespace)
			f.add(role(namespace), kube.Decode(value), value)
		}
		return slices.Collect(maps.Keys(f.values()))
	}

	require.ElementsMatch(t, []kube.Key{record, role("shop")}, foundAmong("shop"))
	require.ElementsMatch(t, []kube.Key{record, role("flux")}, foundAmong("shop", "flux"))
	require.ElementsMatch(t, []kube.Key{record}, foundAmong("shop", "news"))
}
