package doctor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStrangersAndProxiesAreNamed(t *testing.T) {
	const (
		page  = `peer: no member answers at c:2380, but something else, with status 412: `
		proxy = " (through the proxy p:3128 of HTTP_PROXY or HTTPS_PROXY)"
	)
	for reason, advice := range map[string]string{
		page + `"cluster ID mismatch"`:      "which program listens",
		page + `"bad certificate"` + proxy:  "NO_PROXY",
		"proxyconnect tcp: refused" + proxy: "NO_PROXY",
	} {
		v := healthy()
		cutOff(v, reason)
		found := Merge(Judge(v, now))
		require.Len(t, found, 1, reason)
		require.Contains(t, found[0].Advice, advice)
		require.NotRegexp(t, "firewall|replace", fmt.Sprint(found[0]))
	}
}
