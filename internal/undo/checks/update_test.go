package checks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// withCommands is a cluster that can name a command.
type withCommands struct{ facts }

func (withCommands) Command(verb string, _ bool, objects ...kube.Key) string {
	return "cairn kube " + verb + " " + kube.Arguments(objects...)
}

func TestWhatTheAPIServerMustDoIsLeftOut(t *testing.T) {
	claim := func(size, more string) string {
		return object("PersistentVolumeClaim", `"spec":{"resources":{"requests":{"storage":"`+size+
			`"}}},"status":{"capacity":{"storage":"2Gi"}}`+more)
	}
	pool := func(version string) string {
		return object("Pool", `"apiVersion":"x.io/`+version+`","status":{},`+
			`"metadata":{"uid":"u","finalizers":["f"]}`)
	}
	in := withCommands{facts{objects: map[kube.Key]string{
		{Folder: kube.APIServices, Name: "v1.x.io"}: object("APIService", `"spec":{}`)}}}
	for _, c := range []struct{ folder, old, live, advice string }{
		{kube.ConfigMaps, object("ConfigMap", `"data":{}`), object("ConfigMap", `"immutable":true`),
			"cairn kube get configmaps/a -o json | kubectl replace --force -f -"},
		{kube.Claims, claim("2048Mi", ""), claim("1T", ""), "kubectl edit persistentvolumeclaims/a"},
		{kube.Claims, claim("2200M", ""), claim("1T", ""), ""},
		{kube.Claims, claim("1Gi", ""),
			claim("2Gi", `,"metadata":{"uid":"u","deletionTimestamp":"x"}`), ""},
		{"x.io/pools", pool("v1"), pool("v2"),
			`"path":"/metadata/finalizers","value":["f"]}]' | kubectl replace -f -`},
	} {
		change := Change{Key: kube.Key{Folder: c.folder, Name: "a"}, Old: value(c.old),
			Live: value(c.live)}
		found := Judge(change, in)
		if c.advice == "" {
			require.Empty(t, found, "%+v", c)
			continue
		}
		require.Len(t, found, 1, "%+v", c)
		require.Equal(t, Refuse, found[0].Verdict)
		require.Contains(t, found[0].Text, c.advice)
	}
}
